#!/bin/sh
export LD_LIBRARY_PATH="$PREFIX/lib"
exec "$PREFIX/lib/dotnet/dotnet" "$PREFIX/Shop.dll" --urls "http://$LISTEN:8080" --Logging:LogLevel:Microsoft.AspNetCore=Warning
