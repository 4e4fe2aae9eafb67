include: [kafka/compose.yml]
services:
  second:
    extends: { file: base/common.yml, service: broker }
    environment: { ID: 2, INNER: "${INNER:-unknown}" }
