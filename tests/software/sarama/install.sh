# sarama 1.33.0
# shellcheck shell=bash
mkdir -p "$PREFIX/source"
cp main.go "$TESTS"/verdicts/go/go.{mod,sum} "$PREFIX/source"
grep -q 'sarama v1.33.0$' "$PREFIX/source/go.mod"
CGO_ENABLED=0 GOTOOLCHAIN=local go build -C "$PREFIX/source" -buildvcs=false -o "$PREFIX/bin/shop" .
