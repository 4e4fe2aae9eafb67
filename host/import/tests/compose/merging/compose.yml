x-common: &common { A: common, B: common }
services:
  base:
    image: apache/kafka:3.9.1
    command: [old]
    environment: { <<: *common, B: base, C: base }
  child:
    extends: base
    environment: [C=child]
  replaced:
    image: apache/kafka
    command: [gone]
    environment: *common
  active: { image: a, profiles: [big, other] }
  dormant: { image: a, profiles: [other] }
