services:
  quoted:
    image: a
    entrypoint: [/bin/sh, -c]
    command: |
      "
      echo 'a b' \"c\"
      kafka-topics --create --topic $$t \
        --partitions 2
      "
  folded:
    image: a
    command: >
      bash -c 'one;
      two "x y"' last\ word ""
  cut:
    image: a
    entrypoint: sh -c
    command: one a && two b
