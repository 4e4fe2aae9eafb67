# .NET 10, ASP.NET with Kestrel
# shellcheck shell=bash
conda dotnet-{sdk=10.0.100,aspnetcore=10.0.0,runtime=10.0.0}
# The compiler alone needs no NuGet.
root=$PREFIX/lib/dotnet
libraries=("$root"/packs/Microsoft.{NETCore,AspNetCore}.App.Ref/*/ref/*/*.dll)
LD_LIBRARY_PATH=$PREFIX/lib "$root/dotnet" "$root"/sdk/*/Roslyn/bincore/csc.dll -nologo -deterministic -optimize -warnaserror \
  "${libraries[@]/#/-reference:}" -out:"$PREFIX/Shop.dll" Shop.cs
cp Shop.runtimeconfig.json "$PREFIX"
