"""Builds Debian 12 with the dependencies of Synod's packages, but without them, from the package sources of this machine."""
import hashlib
import re
import shutil
import subprocess
from pathlib import Path

from tests import ROOT

HOSTS = range(1, 4)
SYSTEM = ("linux-image-cloud-amd64 systemd-sysv udev dbus kmod sudo openssh-server jq logrotate e2fsprogs xfsprogs zstd "
          "podman crun iptables containerd runc containernetworking-plugins catatonit iproute2").split()
# The user `ops` may use sudo, and log in to every machine.
CUSTOMIZE = r"""set -e
cd "$1"
chroot . useradd --create-home --shell /bin/bash ops
chroot . usermod --password '*' ops
echo 'ops ALL=(ALL) NOPASSWD: ALL' >etc/sudoers.d/ops
mkdir home/ops/.ssh
ssh-keygen -q -t ed25519 -N '' -f home/ops/.ssh/id_ed25519
cp home/ops/.ssh/id_ed25519.pub home/ops/.ssh/authorized_keys
echo "host? $(cat etc/ssh/ssh_host_ed25519_key.pub)" >etc/ssh/ssh_known_hosts
echo 'KexAlgorithms curve25519-sha256' >etc/ssh/sshd_config.d/fast.conf
chroot . chown -R ops: /home/ops
mkdir -p etc/systemd/system/ssh.service.d
printf '[Service]\nExecStartPost=sh -c "echo ssh is ready >/dev/ttyS0"\n' >etc/systemd/system/ssh.service.d/announce.conf
chroot . systemctl --quiet enable systemd-networkd
# Each unit costs about a second of every boot.
rm -f etc/systemd/system/*.wants/podman* etc/systemd/system/*.wants/cni* etc/systemd/system/*.wants/containerd* \
  etc/systemd/system/timers.target.wants/*
chroot . systemctl --quiet mask e2scrub_reap.service modprobe@.service getty.target serial-getty@.service systemd-logind.service \
  systemd-network-generator.service systemd-pstore.service systemd-binfmt.service systemd-update-utmp.service \
  systemd-update-utmp-runlevel.service sys-kernel-debug.mount sys-kernel-tracing.mount dev-hugepages.mount kmod-static-nodes.service \
  dev-mqueue.mount systemd-sysusers.service systemd-modules-load.service systemd-random-seed.service systemd-tmpfiles-setup-dev.service
find lib/systemd/system-generators -type f ! -name systemd-fstab-generator -delete
mkdir etc/systemd/system/systemd-udev-trigger.service.d
printf '[Service]\nExecStart=\nExecStart=udevadm trigger --action=add -s block -s net\n' \
  >etc/systemd/system/systemd-udev-trigger.service.d/few.conf
rm -f etc/hostname etc/resolv.conf
echo '/dev/vda / ext4 defaults 0 1' >etc/fstab
echo '127.0.0.1 localhost' >etc/hosts
network() {
  printf '[Match]\nMACAddress=%s\n[Network]\nAddress=%s/24\nLinkLocalAddressing=no\n' "$1" "$2" >"etc/systemd/network/$2.network"
}
network 52:54:00:00:00:00 10.0.2.15
for n in 1 2 3; do
  network "52:54:00:00:00:0$n" "10.9.0.$n"
  echo "10.9.0.$n host$n" >>etc/hosts
done
"""
# A small initial RAM disk without udev saves more than half of a boot.
SMALL_INITRD = r"""set -e
mkdir -p "$1/etc/initramfs-tools/conf.d" "$1/etc/initramfs-tools/hooks"
cd "$1/etc/initramfs-tools"
echo MODULES=list >conf.d/small
cat >hooks/init <<'HOOK'
#!/bin/sh
[ "$1" != prereqs ] || exit 0
. /usr/share/initramfs-tools/hook-functions
modules="virtio_pci virtio_blk virtio_net virtio_rng"
manual_add_modules $modules
cat >"$DESTDIR/init" <<INIT
#!/bin/sh -e
modprobe -a $modules
mount -t devtmpfs dev /dev
mount -t ext4 /dev/vda /root
mount -o move /dev /root/dev
exec run-init /root /sbin/init
INIT
HOOK
chmod +x hooks/init
"""
NO_SOURCES = 'rm -f "$1"/etc/apt/sources.list "$1"/etc/apt/sources.list.d/*'


def dependencies(packages):
    fields = (subprocess.check_output(["dpkg-deb", "--field", package, "Depends"], text=True) for package in packages)
    return sorted({re.match(r"[\w.+-]+", entry.strip())[0] for field in fields for entry in field.split(",")})


def bootstrap(target, packages, *options):
    sources = [file for pattern in ("sources.list", "sources.list.d/*.list", "sources.list.d/*.sources")
               for file in Path("/etc/apt").glob(pattern)]
    subprocess.run(["mmdebstrap", "--quiet", "--variant=minbase", f"--include={','.join(packages)}", *options,
                    f"--customize-hook={NO_SOURCES}", "bookworm", target, *sources], stdin=subprocess.DEVNULL, check=True)


def cached(name, packages, make):
    """A directory that `make` has filled for these packages and this file."""
    key = hashlib.sha256(" ".join(packages).encode() + Path(__file__).read_bytes()).hexdigest()[:12]
    directory = ROOT / f"build/vm/{name}-{key}"
    if not directory.exists():
        for outdated in directory.parent.glob(f"{name}-*"):
            shutil.rmtree(outdated)
        partial = directory.with_suffix(".partial")
        partial.mkdir(parents=True)
        print(f"building {directory}", flush=True)
        make(partial)
        partial.rename(directory)
    return directory


def machine_image(packages):
    """A directory with `disk`, `kernel`, `initrd` and the SSH `key`."""
    wanted = SYSTEM + dependencies(packages)

    def make(directory):
        tree = directory / "tree"
        hooks = {"essential": SMALL_INITRD, "customize": CUSTOMIZE}
        for name, script in hooks.items():
            (directory / name).write_text(f"#!/bin/sh\n{script}")
            (directory / name).chmod(0o755)
        bootstrap(tree, wanted, *(f"--{name}-hook={directory / name}" for name in hooks))
        for name, file in ("kernel", "vmlinuz"), ("initrd", "initrd.img"), ("key", "home/ops/.ssh/id_ed25519"):
            shutil.copy(tree / file, directory / name)
        subprocess.run(["/sbin/mkfs.ext4", "-q", "-d", tree, directory / "disk", "12G"], stdout=subprocess.DEVNULL, check=True)
        shutil.rmtree(tree)

    return cached("machine", wanted, make)


def container_base(packages):
    """Stands in for debian:12-slim. It has what the Containerfile would download."""
    wanted = [*dependencies(packages), "libsasl2-modules-gssapi-mit", "netcat-openbsd"]
    return cached("container", wanted, lambda directory: bootstrap(directory / "base.tar", wanted)) / "base.tar"
