#!/bin/sh
cat >"$HOME/slapd.conf" <<END
include $PREFIX/etc/ldap/schema/core.schema
modulepath $PREFIX/usr/lib/ldap
moduleload back_mdb
database mdb
directory $HOME
suffix o=shop
rootdn cn=ledger,o=shop
rootpw ledger
index objectClass eq
END
[ -f "$HOME/data.mdb" ] || printf 'dn: o=shop\nobjectClass: organization\n' | slapadd -f "$HOME/slapd.conf"
exec slapd -f "$HOME/slapd.conf" -h "ldap://$LISTEN:1389" -d none
