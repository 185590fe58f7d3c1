# Packages files that are already built. make-package defines the kvorum_* macros.

# The programs keep their symbols for stack traces, and are identical to those of the tarball.
%define __os_install_post %{nil}
%define _build_id_links none
%define _binary_payload w6.gzdio

Name: kvorum
Version: %{kvorum_version}
Release: %{kvorum_release}
Summary: etcd-compatible key-value store, replicated with Raft
License: Apache-2.0 AND LGPL-2.1-or-later AND BSD-2-Clause AND BSD-3-Clause AND MIT AND BSL-1.0 AND Zlib AND bzip2-1.0.6 AND (GPL-3.0-or-later WITH GCC-exception-3.1)
AutoReqProv: no
Requires: bash
Requires(post): systemd
Recommends: ca-certificates curl diffutils findutils gzip iproute tar util-linux
Suggests: openssl

%description
kvorum replaces etcd under etcdctl, scripts and Kubernetes, with the same API,
flags, environment variables and peer protocol. The service is kvorum.service,
and its configuration is in /etc/default/kvorum.

%install
cp -a "%{kvorum_root}/." "%{buildroot}"
cd "%{buildroot}"
mv lib/systemd usr/lib/
rmdir lib
mv usr/share/zsh/vendor-completions usr/share/zsh/site-functions

# The first installation starts nothing, because the name and peer URLs are fixed at the first start.
# An upgrade restarts a running member, and waits a limited time for it to have a quorum.
%post
systemd-sysusers kvorum.conf
if [ -d /run/systemd/system ]; then
  systemctl daemon-reload || true
  if [ "$1" -gt 1 ] && ! timeout 90 systemctl try-restart kvorum.service; then
    echo "kvorum: the service is not ready yet; check 'systemctl status kvorum'" >&2
  fi
fi

%preun
if [ "$1" -eq 0 ]; then
  systemctl --no-reload disable kvorum-backup.timer kvorum-drill.timer kvorum.service || true
  if [ -d /run/systemd/system ]; then
    systemctl stop kvorum-backup.timer kvorum-drill.timer kvorum-drill.service kvorum.service
  fi
fi

# The data in /var/lib/kvorum is never removed.
%postun
if [ -d /run/systemd/system ]; then systemctl daemon-reload || true; fi

%files
%defattr(-,root,root,-)
%config(noreplace) /etc/default/kvorum
%config(noreplace) /etc/default/kvorum-backup
/usr/bin/*
/usr/lib/kvorum
/usr/lib/systemd/system/*
/usr/lib/sysusers.d/*
/usr/share/kvorum
/usr/share/bash-completion/completions/*
/usr/share/fish/vendor_completions.d/*
/usr/share/zsh/site-functions/*
/usr/share/doc/kvorum
/usr/share/man/man*/*
