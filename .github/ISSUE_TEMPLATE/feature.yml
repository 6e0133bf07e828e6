name: Feature request
description: Describe a task that pbft does not support.
labels: [enhancement]
body:
  - type: textarea
    id: goal
    attributes:
      label: What are you trying to do?
      description: Include the number of replicas, who operates them, and which parties must not be trusted.
    validations:
      required: true
  - type: textarea
    id: obstacle
    attributes:
      label: What prevents it today, and what have you tried?
    validations:
      required: true
