# PyPy 7.3 with threads
# shellcheck shell=bash
debian 'pypy3=7.3.11+*' 'pypy3-lib=7.3.11+*'
