package controlplane

import (
	"errors"
	"os"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"kvorum/tests/compat/peers"
)

const (
	// A member stays down or paused for this long. The API server keeps sending a third of its
	// requests to a paused member, so with a pause of 10 s or more, chance would decide whether a
	// controller renews its lease in time.
	outage = 5 * time.Second
	// Members are restarted or defragmented at this interval.
	rollingInterval = 5 * time.Second
	// This follows each fault, and exceeds the controllers' renew deadline of 10 s.
	recovery = 12 * time.Second
)

type fault struct {
	name   string
	inject func()
}

// schedule returns the faults of a run. The first one moves the members from etcd to `store`.
func (p *plane) schedule(store peers.Program) []fault {
	return []fault{
		{"Rolling conversion, or restart of etcd", func() { p.restartAllAs(store) }},
		{"`kill -9` of a follower", func() { kill(p.leaderLast()[0]) }},
		{"`kill -9` of the leader", func() { kill(p.leaderLast()[2]) }},
		{"Pause of a follower", func() { pause(p.leaderLast()[0]) }},
		{"Pause of the leader", func() { pause(p.leaderLast()[2]) }},
		{"Replacement of a follower", p.replaceFollower},
		{"Defragmentation of each member", p.defragmentAll},
	}
}

// leaderLast returns the two followers, and then the leader.
func (p *plane) leaderLast() []peers.Seat {
	leader := peers.LeaderAmong(p.t, p.seats)
	followers := slices.DeleteFunc(slices.Clone(p.seats), func(s peers.Seat) bool { return s == leader })
	return append(followers, leader)
}

func (p *plane) rolling(change func(member peers.Seat)) {
	for i, member := range p.leaderLast() {
		if i > 0 {
			hold(rollingInterval)
		}
		change(member)
	}
}

func (p *plane) restartAllAs(store peers.Program) {
	p.rolling(func(member peers.Seat) {
		member.Stop()
		p.cluster.Run(member.Server, store)
		member.Start()
	})
}

func (p *plane) defragmentAll() {
	p.rolling(func(member peers.Seat) {
		_, err := member.Conn.Defragment(peers.WithTimeout(p.t), member.Addr)
		peers.Must(p.t, err)
	})
}

func kill(member peers.Seat) {
	member.Kill()
	hold(outage)
	member.Start()
}

func pause(member peers.Seat) {
	member.Pause()
	hold(outage)
	member.Resume()
}

// replaceFollower destroys a follower's data, and then follows docs/members.md.
func (p *plane) replaceFollower() {
	members := p.leaderLast()
	victim, leader := members[0], members[2]
	status, err := victim.Conn.Status(peers.WithTimeout(p.t), victim.Addr)
	peers.Must(p.t, err)
	victim.Kill()
	peers.Must(p.t, os.RemoveAll(victim.DataDir))

	// An attempt that has timed out may have succeeded. The next one then returns `alreadyDone`.
	retry := func(alreadyDone error, change func() error) {
		peers.Eventually(p.t, func() string {
			if err := change(); !errors.Is(err, alreadyDone) {
				return describe(err)
			}
			return ""
		})
	}
	retry(rpctypes.ErrMemberNotFound, func() error {
		_, err := leader.Conn.MemberRemove(peers.WithTimeout(p.t), status.Header.MemberId)
		return err
	})
	retry(rpctypes.ErrPeerURLExist, func() error {
		_, err := leader.Conn.MemberAdd(peers.WithTimeout(p.t), []string{victim.PeerURL})
		return err
	})
	// The new member would exit if it consulted a peer that has not applied the addition yet.
	_, err = members[1].Conn.MemberList(peers.WithTimeout(p.t))
	peers.Must(p.t, err)
	victim.JoinsExisting(members[1].Server, leader.Server)
	victim.Start()
}
