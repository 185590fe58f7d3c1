#pragma once
// The kinds of clients. Each Run function returns soon after the workload has begun to stop.

#include "tests/sim/clients/client.h"

namespace kvorum::sim {

// Sends reads, writes and transactions.
void RunKvClient(Client& client);
// Sends only linearizable reads, to one member. It keeps reading while that member is cut off, when
// other clients are stuck in writes or have moved on.
void RunPinnedReader(Client& client, size_t node);
// Writes at one member, and reads the result at another as soon as it has the response. It can
// thus overtake the messages between the members.
void RunHopper(Client& client);
// Keeps several watches on one stream, and resumes them on another member when the stream ends.
void RunWatchClient(Client& client);
// Grants leases, attaches keys, and then revokes the leases or lets them expire.
void RunLeaseClient(Client& client);
void RunLockClient(Client& client);
void RunCandidate(Client& client);
void RunElectionObserver(Client& client);

// The following require the root user.

// Compacts the history, often up to its latest revision.
void RunCompactor(Client& client);
// Transfers leadership, takes backups, queries the members, and clears NOSPACE alarms.
void RunOperator(Client& client);
// Frees space and clears the NOSPACE alarms, if there are any. Makes one attempt.
void ClearSpaceAlarms(Client& client);
// Creates the users and roles, enables authentication, and then keeps changing them. With
// `toggles`, it also disables and enables authentication.
void RunAuthAdmin(Client& client, bool toggles);

}  // namespace kvorum::sim
