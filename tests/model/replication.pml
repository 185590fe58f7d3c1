/*
 * Raft with kvorum's additions: the read shortcut, announced syncs, and repeated proposals.
 * README.md describes the abstractions, and ./run sets the bounds and the switches.
 *
 * There are no channels. A variable holds the highest value that was ever sent, and a recipient may
 * act on it at any later time, repeatedly, or never.
 */

/* The guards, which README.md explains. -DWITHOUT=Name removes one. */
mtype = {
  None,
  ShortcutNeedsQuorum, ShortcutNeedsCounting, ShortcutNeedsCommitInTerm, ShortcutChecksTerm,
  ShortcutCoversAnnounced,
  AnnounceNeedsQuorum, AnnounceAfterSync, AnnounceAfterChange, AnnounceNeedsCommitInTerm,
  CommitNeedsCounting, CommitForgetsOldTerms, CommitChecksEntryTerm,
  SyncedNeedsSync, SyncedNeedsEntryTerm, SyncedNeedsDurableTerm,
  ReportIsSyncedIndex, ReportIsCapped,
  RoundCoversAnnounced, RoundAwaitsAnnounced, RoundNeedsReports,
  ProposalIsBoundToTerm, LeaderDropsDuplicates, RepeatNeedsLaterTerm, SnapshotEndsRepeats
}
#define ON(guard) (WITHOUT != guard)

#define MIN(a, b) ((a) < (b) -> (a) : (b))

/* A log is a byte with two bits for the term of each entry. Indexes begin at 1. */
#define LENGTH(l)     (((l) > 0) + ((l) > 3) + ((l) > 15))
#define PREFIX(l, i)  ((l) & ((1 << 2 * (i)) - 1))
#define TERM_AT(l, i) (((l) << 2 >> 2 * (i)) & 3)
#define AGREE(a, b, i) (PREFIX(a, i) == PREFIX(b, i))
#define RANK(l)       (8 * TERM_AT(l, LENGTH(l)) + LENGTH(l))  /* Orders logs in elections. */

/* A set of members is a bit mask. */
#define BIT(i)       (1 << (i))
#define HAS(set, i)  (((set) >> (i)) & 1)
#define SIZE(set)    (HAS(set, 0) + HAS(set, 1) + HAS(set, 2) + HAS(set, 3) + HAS(set, 4))
#define FIRST_VOTERS (BIT(MEMBERS) - 1)
#define QUORUM(set, voters) (2 * SIZE((set) & (voters)) > SIZE(voters))

/* The members. A crash keeps only disk and disk_term. */
byte term[MEMBERS] = 1, disk_term[MEMBERS] = 1;
byte log[MEMBERS], disk[MEMBERS];
byte early_commit[MEMBERS];  /* A follower's commit index, kept only if a report carries it. */
byte unsynced;               /* The follower that has unsynced writes, as a set. */
byte abstaining;             /* The member that has lost its disk, as a set. */
#define COUNTS(m) (!HAS(abstaining, m))

/* Each term's leader, and the messages of that term. Member 0 leads term 1. */
typedef Term {
  byte leader;
  byte voters;              /* The voters that the leader has applied; 0 once it is deposed. */
  byte commit;              /* The leader's commit index. */
  byte sent;                /* The leader's log. */
  byte announced[MEMBERS];  /* To each follower. */
  byte acked[MEMBERS]       /* By each follower, in a response to an append or in a report. */
}
Term terms[TERMS];
byte newest = 1;
#define OF(t) terms[(t) - 1]
#define T     OF(t)
#define L     T.leader
#define LED   (T.voters != 0)
#define PAIR_IS_QUORUM(f) QUORUM(BIT(L) | BIT(f), T.voters)
/* The empty entry that begins term 1 is left out, and counts as committed. */
#define COMMITTED_IN_TERM (t == 1 || T.commit != 0)

/* The longest log that any member has committed, and that a client may therefore have seen. */
byte committed;

/* The membership change removes one voter. */
byte change_term, change_index, changed_voters;
#define HOLDS_CHANGE(l) (change_term != 0 && TERM_AT(l, change_index) == change_term)

/* The read that waits for an ordinary round. It is stale if its index is below read_floor. */
byte read_term, read_floor, read_bound, echoed, reported;

/* The request: its latest term, the terms that it was sent and appended in, and its entries. */
byte request_term, proposed, admitted;
short copies;
#define COPY(entry_term, i) (3 * (entry_term) + (i) - 4)
#define IS_COPY(i) (i <= LENGTH(committed) && HAS(copies, COPY(TERM_AT(committed, i), i)))
#define COPIES_UP_TO(n) ((n >= 1 && IS_COPY(1)) + (n >= 2 && IS_COPY(2)) + (n >= 3 && IS_COPY(3)))

/* Temporaries of one step. */
hidden byte i, n, set, synced, bound;

/* ---- Raft ---- */

inline record_commit(entries) {
  assert(AGREE(entries, committed, MIN(LENGTH(entries), LENGTH(committed))));  /* An entry stays. */
  committed = committed | entries
}

inline forget_read() { read_term = 0; read_floor = 0; read_bound = 0; echoed = 0; reported = 0 }

/* Member m leaves its term, and steps down if it leads. */
inline enter_term(m, new_term) {
  n = term[m];
  if
  :: OF(n).leader == m ->
     OF(n).voters = 0; OF(n).commit = 0;
     for (i : 0 .. MEMBERS - 1) { OF(n).acked[i] = 0 }
     if :: read_term == n -> forget_read() :: else fi
  :: else
  fi;
  term[m] = new_term
}

inline append() {
  log[L] = log[L] | t << 2 * LENGTH(log[L]);
  T.sent = log[L]
}

/* The members in `votes` elect m in one step. A vote follows all earlier writes to the disk. */
inline elect() {
  for (set : 0 .. MEMBERS - 1) {
    if
    :: HAS(votes, set) -> enter_term(set, t); disk_term[set] = t; disk[set] = log[set]
    :: else
    fi
  }
  unsynced = unsynced & ~votes;
  newest = t; L = m; T.voters = voters; T.sent = log[m];
  if :: LENGTH(log[m]) < ENTRIES -> append() :: else fi
}

/* Further votes would only be a change of term and a sync, which are steps of their own. */
#define GRANTS(v) (!HAS(votes, v) || COUNTS(v) && RANK(log[m]) >= RANK(log[(v) % MEMBERS]))
#define ELECTS (HAS(votes, m) && !(votes & ~voters) && SIZE(votes) == SIZE(voters) / 2 + 1 && \
  GRANTS(0) && GRANTS(1) && GRANTS(2) && GRANTS(3) && GRANTS(4))

/* The leader commits index n if it is of its term, and the followers in `set` have it. */
inline leader_commits() {
  if :: LENGTH(disk[L]) >= n -> set = set | BIT(L) :: else fi;
  if
  :: n > T.commit && TERM_AT(T.sent, n) == t && QUORUM(set, T.voters) ->
     T.commit = n;
     bound = PREFIX(T.sent, n);
     record_commit(bound);
     /* Forgets what can no longer have an effect, so that equivalent states are equal. */
     for (i : 0 .. MEMBERS - 1) {
       if :: T.acked[i] <= n -> T.acked[i] = 0 :: else fi;
       if :: T.announced[i] <= n -> T.announced[i] = 0 :: else fi
     }
     if :: read_term == t && MIN(read_bound, n) >= read_floor -> forget_read() :: else fi
  :: else
  fi
}

/* After a sync, m acknowledges its entries. That also stands for any report that arrives late. */
inline acknowledge() {
  if :: disk[m] == log[m] && disk_term[m] == t -> unsynced = unsynced & ~BIT(m) :: else fi;
  n = LENGTH(disk[m]);
  if
  :: LED && m != L && COUNTS(m) && disk_term[m] == t && AGREE(disk[m], log[m], n) &&
     TERM_AT(disk[m], n) == t && n > T.commit ->
     T.acked[m] = n
  :: else
  fi
}

/* ---- Announced syncs ---- */

#define TO_ANNOUNCE LENGTH((ON(AnnounceAfterSync) -> disk[L] : log[L]))
#define MAY_ANNOUNCE (HAS(T.voters, m) && \
  (!ON(AnnounceNeedsQuorum) || PAIR_IS_QUORUM(m)) && \
  (!ON(AnnounceNeedsCommitInTerm) || COMMITTED_IN_TERM) && \
  (!ON(AnnounceAfterChange) || !HOLDS_CHANGE(T.sent) || T.voters == changed_voters))

/* Sets `synced` to the index that follower m may count. */
inline find_synced() {
  synced = LENGTH(log[m]);
  do
  :: ON(SyncedNeedsSync) && !AGREE(log[m], disk[m], synced) -> synced--
  :: else -> break
  od;
  if
  :: ON(SyncedNeedsEntryTerm) && TERM_AT(log[m], synced) != term[m] -> synced = 0
  :: ON(SyncedNeedsDurableTerm) && disk_term[m] != term[m] -> synced = 0
  :: else
  fi
}

inline follower_commits() {
  find_synced();
  n = MIN(synced, T.announced[m]);
  if
  :: !ON(CommitChecksEntryTerm) || TERM_AT(log[m], n) == term[m] ->
     bound = PREFIX(log[m], n);
     record_commit(bound);
     if :: !ON(ReportIsSyncedIndex) -> early_commit[m] = n :: else fi
  :: else
  fi
}

/* ---- Reads ---- */

/* The leader forgets what it has announced to a member when it removes that member. */
#define ANNOUNCED(f) (HAS(T.voters, f) -> T.announced[f] : 0)

inline find_bound(covers_announced) {
  bound = T.commit;
  for (i : 0 .. MEMBERS - 1) {
    if :: covers_announced && ANNOUNCED(i) > bound -> bound = ANNOUNCED(i) :: else fi
  }
  skip
}

/* The leader takes the report in m's response to a heartbeat as an acknowledgement. */
inline receive_report() {
  find_synced();
  n = (ON(ReportIsSyncedIndex) -> synced : early_commit[m]);
  if :: ON(ReportIsCapped) -> n = MIN(n, T.announced[m]) :: else fi;
  n = MIN(n, LENGTH(disk[L]));  /* The highest index that both have. */
  set = BIT(m);
  leader_commits()
}

/* If the leader can release the waiting read, its index is recent enough. */
inline check_round() {
  set = 0;  /* The followers that may be ahead of the leader. */
  for (i : 0 .. MEMBERS - 1) { set = set | (ANNOUNCED(i) > T.commit) << i }
  if
  :: QUORUM(echoed, T.voters) &&
     (read_bound <= T.commit || !ON(RoundAwaitsAnnounced) ||
      !(set & ~(ON(RoundNeedsReports) -> reported : echoed))) ->
     assert(MIN(read_bound, T.commit) >= read_floor)  /* Reads are linearizable. */
  :: else
  fi
}

/* If follower i took the shortcut now, its index would be recent enough. */
inline check_shortcut() {
  find_bound(ON(ShortcutCoversAnnounced));
  for (i : 0 .. MEMBERS - 1) {
    if
    :: i != L && (!ON(ShortcutChecksTerm) || term[i] <= t) &&
       (!ON(ShortcutNeedsCounting) || COUNTS(i)) &&
       (!ON(ShortcutNeedsCommitInTerm) || COMMITTED_IN_TERM) &&
       (!ON(ShortcutNeedsQuorum) || PAIR_IS_QUORUM(i)) ->
       assert(bound >= LENGTH(committed))  /* Reads are linearizable. */
    :: else
    fi
  }
  skip
}

/* ---- Repeated proposals ---- */

#define MAY_ADMIT ((ON(ProposalIsBoundToTerm) -> HAS(proposed, t) : proposed != 0) && \
  (!ON(LeaderDropsDuplicates) || !HAS(admitted, t)))

/* The request's member has applied n entries. A snapshot would hide the request from it. */
#define LOST_AT(n) (n <= LENGTH(committed) && \
  (!ON(RepeatNeedsLaterTerm) || TERM_AT(committed, n) > request_term) && \
  (!ON(SnapshotEndsRepeats) || COPIES_UP_TO(n) == 0))

/* ---- The steps ---- */

#define LEADS    (LED && L == m)
#define FOLLOWS  (t == term[m] && L != m)
#define HAS_ROOM (LENGTH(T.sent) < ENTRIES)
#define MAY_WRITE (!(unsynced & ~BIT(m)))

/* What member m does in term t, or with a message of that term. */
proctype member(byte m, t) {
  byte voters, votes;
  do
  /* The leader appends, commits and applies. */
  :: d_step { LEADS && HAS_ROOM -> append() }
  :: d_step {
       LEADS && T.commit < LENGTH(T.sent) ->
       n = T.commit + 1;
       do :: n < ENTRIES && TERM_AT(T.sent, n) != t -> n++ :: else -> break od;
       set = 0;
       for (i : 0 .. MEMBERS - 1) { set = set | (T.acked[i] >= n) << i }
       leader_commits()
     }
#if CHANGE
  :: d_step {
       LED && change_term == 0 && HAS_ROOM && COMMITTED_IN_TERM ->
       append();
       change_term = t; change_index = LENGTH(T.sent); changed_voters = FIRST_VOTERS ^ BIT(m)
     }
  :: d_step {
       LEADS && HOLDS_CHANGE(PREFIX(T.sent, T.commit)) && T.voters != changed_voters ->
       T.voters = changed_voters
     }
#endif

  /* A follower learns of the term, and takes the first entry in which its log differs. */
  :: d_step { t > term[m] && t <= newest && MAY_WRITE -> enter_term(m, t); unsynced = BIT(m) }
  :: d_step {
       FOLLOWS && MAY_WRITE && !AGREE(log[m], T.sent, LENGTH(T.sent)) ->
       n = 1;
       do :: AGREE(log[m], T.sent, n) -> n++ :: else -> break od;
       log[m] = PREFIX(T.sent, n);
       unsynced = BIT(m)
     }

  /* Entries and the term become durable separately, so a crash can tear a write. */
  :: d_step { t == term[m] && disk[m] != log[m] -> disk[m] = log[m]; acknowledge() }
  :: d_step { t == term[m] && disk_term[m] != t -> disk_term[m] = t; acknowledge() }
#if CRASH
  :: d_step {
       t == term[m] ->
       enter_term(m, disk_term[m]);
       log[m] = disk[m]; early_commit[m] = 0; unsynced = unsynced & ~BIT(m)
     }
#endif
#if LOSS
  :: d_step {
       t == term[m] && abstaining == 0 ->
       enter_term(m, 1);
       log[m] = 0; disk[m] = 0; disk_term[m] = 1; unsynced = unsynced & ~BIT(m); abstaining = BIT(m)
     }
#endif

  /* A candidate may or may not have applied the change. By symmetry, 0 or 1 leads term 2. */
  :: atomic {
       t == newest + 1 && (t > 2 || m < 2) ->
       if
       :: voters = FIRST_VOTERS
       :: HOLDS_CHANGE(committed) && HOLDS_CHANGE(log[m]) -> voters = changed_voters
       fi;
       do
       :: ELECTS -> d_step { elect() }; break
       :: votes < voters -> votes++
       :: votes == voters -> break
       od;
       voters = 0; votes = 0
     }

#if ANNOUNCE
  :: d_step {
       LED && m != L && TO_ANNOUNCE > T.commit && TO_ANNOUNCE > T.announced[m] && MAY_ANNOUNCE ->
       T.announced[m] = TO_ANNOUNCE
     }
  :: d_step {
       T.announced[m] != 0 && (t == term[m] || !ON(CommitForgetsOldTerms) && t < term[m]) &&
       (!ON(CommitNeedsCounting) || COUNTS(m)) ->
       follower_commits()
     }
  :: d_step { LED && FOLLOWS && COUNTS(m) -> receive_report() }
#endif

#if READ
  /* A read begins and arrives at the leader. It can be stale only if the leader is behind. */
  :: d_step {
       LEADS && read_term == 0 && COMMITTED_IN_TERM && T.commit < LENGTH(committed) ->
       find_bound(ON(RoundCoversAnnounced));
       read_term = t; read_floor = LENGTH(committed); read_bound = bound; echoed = BIT(m)
     }
  /* A follower echoes without a report if it is fenced, or was rolled back. */
  :: d_step { t == read_term && FOLLOWS && COUNTS(m) -> echoed = echoed | BIT(m) }
  :: d_step {
       t == read_term && FOLLOWS && COUNTS(m) ->
       echoed = echoed | BIT(m); reported = reported | BIT(m);
       receive_report()
     }
#endif

#if REQUEST
  /* Some member sends the request, or repeats it. Any copy may arrive at any leader. */
  :: d_step {
       m == 0 && t <= newest && t > request_term &&
       (request_term == 0 || LOST_AT(0) || LOST_AT(1) || LOST_AT(2) || LOST_AT(3)) ->
       request_term = t; proposed = proposed | BIT(t)
     }
  :: d_step {
       LEADS && HAS_ROOM && MAY_ADMIT ->
       append();
       admitted = admitted | BIT(t); copies = copies | BIT(COPY(t, LENGTH(T.sent)))
     }
#endif
  od
}

/* Starts the members, and then checks every state. */
init {
  byte t;
  atomic {
    OF(1).voters = FIRST_VOTERS;
    for (t : 0 .. MEMBERS * TERMS - 1) { run member(t % MEMBERS, t / MEMBERS + 1) }
    t = 0
  }
  do
  :: d_step {
       assert(AGREE(OF(newest).sent, committed, LENGTH(committed)));  /* An entry stays. */
       assert(copies == 0 || COPIES_UP_TO(ENTRIES) <= 1);  /* No request is applied twice. */
       for (t : 1 .. newest) {
         if :: LED && T.commit < LENGTH(committed) -> check_shortcut() :: else fi;
         if :: read_term == t -> check_round() :: else fi
       }
       t = 0
     }
  od
}
