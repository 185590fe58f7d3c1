#pragma once
// Readiness notification for systemd units with Type=notify.

namespace kvorum {

// Notifies systemd that the server is ready, and logs that. Without $NOTIFY_SOCKET it only logs. A
// failure to reach systemd is logged and otherwise ignored.
// Follows etcd server/etcdmain/etcd.go notifySystemd.
void NotifyInitDaemon();

}  // namespace kvorum
