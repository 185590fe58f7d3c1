# Runs when the "etcd" component is installed for its package, and creates symlinks with the names
# that existing scripts use. The unit's link has the same path as the unit in Debian's etcd package.
# Under the directory's alias in /usr, it would be deleted when that package is removed.

set(root $ENV{DESTDIR})
file(MAKE_DIRECTORY ${root}/usr/bin ${root}/lib/systemd/system)
file(CREATE_LINK kvorum ${root}/usr/bin/etcd SYMBOLIC)
file(CREATE_LINK kvorumutl ${root}/usr/bin/etcdutl SYMBOLIC)
file(CREATE_LINK kvorum.service ${root}/lib/systemd/system/etcd.service SYMBOLIC)
