services:
  root: { image: "apache/kafka:${OUTER}", env_file: own.env }
  broker: { extends: { service: root }, environment: { ID: 1, ROLE: broker } }
