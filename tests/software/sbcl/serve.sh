#!/bin/sh
SBCL_HOME="$PREFIX/usr/lib/sbcl" exec sbcl --script shop.lisp
