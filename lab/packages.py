"""Simulation of a minor release: the installed MySQL, repackaged with a higher version in a local repository."""

from __future__ import annotations

from collections.abc import Callable

from docker.models.containers import Container

REPOSITORY = "/srv/lab-packages"
SOURCES = "/etc/apt/sources.list.d/lab-packages.list"

_OFFER = f"""set -e
rm -rf {REPOSITORY}; mkdir -p {REPOSITORY}; cd {REPOSITORY}
release="$1"
installed=$(dpkg-query -W -f='${{Version}}' mysql-server)
for package in mysql-server mysql-server-core mysql-client mysql-client-core; do
  tree=$(mktemp -d -p {REPOSITORY})
  chmod 0755 "$tree"; mkdir "$tree/DEBIAN"
  # Copy the package's installed files. Skip directories, which tar would archive with all their content.
  dpkg-query -L "$package" | while read -r path; do
    if [ -L "$path" ] || [ -f "$path" ]; then printf '%s\\0' "$path"; fi
  done | tar -cP --null -T - | tar -x -C "$tree"
  for script in preinst postinst prerm postrm config templates conffiles triggers shlibs; do
    if [ -e "/var/lib/dpkg/info/$package.$script" ]; then
      cp -p "/var/lib/dpkg/info/$package.$script" "$tree/DEBIAN/$script"
    fi
  done
  dpkg-query -s "$package" | awk '/^Conffiles:/ {{skip = 1; next}} /^ / && skip {{next}} {{skip = 0}} !/^Status:/' \\
    | sed -e "s/(= $installed)/(= $release)/g" -e "s/^Version: .*/Version: $release/" > "$tree/DEBIAN/control"
  dpkg-deb -Znone --root-owner-group -b "$tree" "$package.deb" >/dev/null
  rm -rf "$tree"
  dpkg-deb -f "$package.deb"
  printf 'Filename: ./%s.deb\\nSize: %s\\nSHA256: %s\\n\\n' \\
    "$package" "$(stat -c %s "$package.deb")" "$(sha256sum "$package.deb" | cut -d' ' -f1)"
done > Packages
echo 'deb [trusted=yes] file:{REPOSITORY} ./' > {SOURCES}
"""


def offer(target: Container, release: str, execute: Callable[[Container, list[str]], str]) -> None:
    """Publish the installed MySQL as packages of version ``release``, without installing them."""
    execute(target, ["sh", "-c", _OFFER, "sh", release])


def newer(target: Container, number: int, execute: Callable[[Container, list[str]], str]) -> str:
    """Return a package version above the installed one, for the same upstream release."""
    installed = execute(target, ["dpkg-query", "-W", "-f=${Version}", "mysql-server"])
    return f"{installed.partition('+lab')[0]}+lab{number}"
