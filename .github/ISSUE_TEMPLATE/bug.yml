name: Report a problem
description: Something fails, is shown incorrectly, or does not do what it says
labels: [bug]
body:
  - type: textarea
    id: what
    attributes:
      label: What happened
      description: What did you do, what did you see, and what did you expect instead? A screenshot helps.
    validations:
      required: true
  - type: textarea
    id: diagnosis
    attributes:
      label: Diagnostics
      description: >-
        Run “Redis Topologies: Copy Diagnostics” from the Command Palette, and paste the result. It contains versions, nodes,
        findings and each node's own view, including the names and addresses of your containers, but no secrets.
      placeholder: If this is not about a topology, enter the version of the extension.
    validations:
      required: true
  - type: textarea
    id: log
    attributes:
      label: Log
      description: >-
        The lines that “Redis Topologies: Show Extension Log” shows from the time of the problem. They contain no secrets.
      render: text
  - type: input
    id: editor
    attributes:
      label: Where VS Code and Docker run
      placeholder: VS Code 1.105 on macOS with Docker Desktop; or over SSH on Ubuntu with Docker Engine 28
    validations:
      required: true
