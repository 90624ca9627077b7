import type Dockerode from 'dockerode';




