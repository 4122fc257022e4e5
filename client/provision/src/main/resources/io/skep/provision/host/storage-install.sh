# shellcheck shell=sh
# Installs the GlusterFS packages in PACKAGES. With BRICK, makes the host a server.
lock
has apt-get || PACKAGES=$(echo "$PACKAGES" | sed s/glusterfs-client/glusterfs-fuse/)
install_dependencies
[ -n "$BRICK" ] || exit 0
mkdir -p "$BRICK"
quietly systemctl enable --now glusterd.service || fail "failed to start glusterd; see journalctl -u glusterd"
