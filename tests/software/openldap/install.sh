# OpenLDAP 2.5, slapd with LMDB
# shellcheck shell=bash
debian 'slapd=2.5.*'
pypi ldap3==2.9.1 pyasn1==0.6.1
