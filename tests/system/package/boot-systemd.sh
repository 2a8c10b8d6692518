# Boots systemd as the first process, without access to this machine's services, devices and kernel settings.
# The files of the new system are in $root. The tests of the package and of the guides append this to their scripts.
# $boot_id can name a file with the ID of this boot. With $has_booted, the units that were enabled since the first boot start.
mount -t proc proc "$root/proc"
mount --bind "$root/proc/sys" "$root/proc/sys"
mount -o remount,bind,ro "$root/proc/sys"
[ -z "${boot_id:-}" ] || mount --bind -o ro "$boot_id" "$root/proc/sys/kernel/random/boot_id"
mount -t sysfs -o ro sysfs "$root/sys"
mount -t cgroup2 cgroup2 "$root/sys/fs/cgroup"
mount -t tmpfs -o mode=755 dev "$root/dev"
for device in null zero full random urandom tty; do touch "$root/dev/$device"; mount --bind "/dev/$device" "$root/dev/$device"; done
mkdir "$root/dev/pts" "$root/dev/shm" "$root/dev/mqueue" "$root/dev/hugepages"
mount -t devpts -o newinstance,ptmxmode=0666,mode=620 devpts "$root/dev/pts"
mount -t tmpfs -o mode=1777 shm "$root/dev/shm"
ln -s pts/ptmx "$root/dev/ptmx"
target=multi-user.target
if [ -z "${has_booted:-}" ]; then
    target=basic.target
    rm -rf "$root/usr/sbin/policy-rc.d" "$root"/etc/systemd/system/*.wants
fi
ln -sf /dev/null "$root/etc/systemd/system/systemd-udevd.service"
mkdir -p "$root/etc/systemd/system-generators"
ln -sf /dev/null "$root/etc/systemd/system-generators/systemd-sysv-generator"
echo .
exec setpriv --bounding-set -sys_module,-sys_time,-sys_rawio,-sys_boot \
    env -i container=other PATH=/usr/sbin:/usr/bin:/sbin:/bin chroot "$root" /lib/systemd/systemd --unit=$target >/dev/null 2>&1
