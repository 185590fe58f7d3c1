#pragma once
// Notifications for systemd units with Type=notify.

#include "base/clock.h"

namespace kvorum {

// Notifies systemd that the server is ready, and logs that. Without $NOTIFY_SOCKET it only logs. A
// failure to reach systemd is logged and otherwise ignored.
// Follows etcd server/etcdmain/etcd.go notifySystemd.
void NotifyInitDaemon();

// Makes systemd wait for the exit until `timeout` from now, if TimeoutStopSec would expire earlier.
// It does nothing without $NOTIFY_SOCKET, and logs a failure.
void ExtendStopTimeout(Duration timeout);

}  // namespace kvorum
