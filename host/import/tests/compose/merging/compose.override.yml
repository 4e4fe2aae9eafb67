services:
  base:
    image: apache/kafka:4.3.1
    command: [new]
    environment: { A: !reset null, B: override }
    deploy: { replicas: 0 }
  replaced:
    command: !reset null
    environment: !override { D: only }
  added: { image: b }
