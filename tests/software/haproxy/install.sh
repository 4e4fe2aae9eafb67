# HAProxy 2.6 with two backends
# shellcheck shell=bash
debian 'haproxy=2.6.*'
