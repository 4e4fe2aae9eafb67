# SBCL 2.2 with threads
# shellcheck shell=bash
debian 'sbcl=2:2.2.9-*'
