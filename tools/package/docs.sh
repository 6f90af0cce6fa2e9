#!/bin/sh
# Copies the manual into a package: tools/package/docs.sh DIRECTORY, run at the repository's root.
#
# The pages of docs/operations go to the top of DIRECTORY, where the service's unit and operators'
# configurations refer to them. Links are adjusted to that layout, and links into the source tree
# become plain text.
set -eu
umask 022
to=$1
install -D -m 0644 LICENSE "$to/copyright"
install -m 0644 configs/quorate.yaml "$to"
sed -E 's#\]\(docs/(operations/)?#](#g' CHANGELOG.md > "$to/CHANGELOG.md"
for file in $(find docs -type f ! -name '*_test.yaml' ! -name '*.go'); do
  name=${file#docs/}
  copy=$to/${name#operations/}
  if [ -e "$copy" ]; then
    echo "$file would replace $copy: rename it, or empty the directory" >&2
    exit 1
  fi
  install -D -m 0644 "$file" "$copy"
  case $name in
    operations/*.md) move='s#\]\(\.\./#](#g' ;;
    *.md) move='s#\]\(((\.\./)*)operations/#](\1#g' ;;
    *) continue ;;
  esac
  root=$(echo "$file" | sed -E 's#[^/]*$##; s#[^/]+/#\\.\\./#g') # a pattern for the way from the page to the root
  sed -Ezi \
    -e 's#\]\(((\.\./)*)\.\./configs/quorate\.yaml\)#](\1quorate.yaml)#g' \
    -e 's#\]\(\.\./\.\./CHANGELOG\.md#](CHANGELOG.md#g' \
    -e "s#\[([^][]*)\]\($root[^)]*\)#\1#g" \
    -e "$move" "$copy"
done
