#!/bin/sh
exec tarantool shop.lua
