name: Suggest an idea
description: Something that the extension should do, show or find out
labels: [idea]
body:
  - type: textarea
    id: trouble
    attributes:
      label: What you want to do
      description: Describe the situation rather than a button. What do you do today instead?
    validations:
      required: true
  - type: textarea
    id: idea
    attributes:
      label: What would help
  - type: textarea
    id: diagnosis
    attributes:
      label: Diagnostics
      description: >-
        If the extension should detect or repair something, run “Redis Topologies: Copy Diagnostics” while the problem exists,
        and paste the result. It contains no secrets.
