# Erlang/OTP 25, gen_tcp and disk_log
# shellcheck shell=bash
debian 'erlang-base=1:25.*'
