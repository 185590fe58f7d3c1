package main

import "time"

// Sizes says how much one run of each workload does.
type Sizes struct {
	OneClient   int // operations of a workload with one client
	ManyClients int // operations of a workload with many
	Clients     int // how many "many" is
	Conns       int // connections these share

	Keys       int // rows of the store that is listed, compacted, defragmented and restarted
	ValueBytes int
	Lists      int
	Superseded int           // revisions that the compaction drops
	PutRate    int           // puts a second beside compaction and defragmentation
	Window     time.Duration // how long these puts run at least

	Rest time.Duration // the longest wait until a server is idle

	Faults int // in each "failover" workload

	DeployedPods   int
	DeployedRate   int           // updates per second, of which a quarter are of pods
	DeployedWindow time.Duration // how long "deployed-update" sends writes

	ListedPods   int // in the "lists" and "apiserver-start" workloads
	ListedEvents int
	ListWindow   time.Duration // the minimum duration of each measurement in "lists"

	SlowDiskWindow time.Duration // how long a "slow-disk" workload sends requests, at DeployedRate
	DiskHang       time.Duration // the same for "slow-disk-hang"
	FloodWindow    time.Duration // how long a "flood" workload starts puts
	DistanceWindow time.Duration // how long a "distance" workload sends requests

	LargeBytes  int64         // the logical size of the "large" cluster
	LargeNodes  int           // of the Kubernetes cluster whose traffic it receives
	LargeWindow time.Duration // of its traffic, and of the baseline of its compaction
	MemberBytes int64         // the memory limit of each of its members; 0: unlimited

	SweepMemoryBytes int64 // the memory limit of each member in the sweep; 0: unlimited
	SweepVolumeBytes int64 // the size of its volume; 0: it has none

	Fraction int // of clients, watches and objects, of which there are fixed numbers; 0: all
}

// part is what the sizes have done of a fixed number.
func (s Sizes) part(number int) int { return max(1, number/max(1, s.Fraction)) }

var fullSizes = Sizes{
	OneClient: 20_000, ManyClients: 200_000, Clients: 1000, Conns: 100,
	Keys: 400_000, ValueBytes: 512, Lists: 5, Superseded: 400_000,
	PutRate: 500, Window: 10 * time.Second,
	Rest:         30 * time.Second,
	Faults:       10,
	DeployedPods: 30_000, DeployedRate: 600, DeployedWindow: time.Minute,
	ListedPods: 20_000, ListedEvents: 300_000, ListWindow: 3 * time.Second,
	SlowDiskWindow: 10 * time.Second, DiskHang: 30 * time.Second, FloodWindow: 15 * time.Second,
	DistanceWindow: 6 * time.Second,
	LargeBytes:     30e9, LargeNodes: 5000, LargeWindow: 2 * time.Minute, MemberBytes: 4 << 30,
	SweepMemoryBytes: 1 << 30, SweepVolumeBytes: 1 << 30,
}

var quickSizes = Sizes{
	OneClient: 4_000, ManyClients: 60_000, Clients: 1000, Conns: 100,
	Keys: 400_000, ValueBytes: 512, Lists: 3, Superseded: 100_000,
	PutRate: 500, Window: 3 * time.Second,
	Rest:         30 * time.Second,
	Faults:       5,
	DeployedPods: writesForSnapshot, DeployedRate: 600, DeployedWindow: 5 * time.Second,
	ListedPods: 10_000, ListedEvents: 120_000, ListWindow: time.Second,
	SlowDiskWindow: 4 * time.Second, DiskHang: 30 * time.Second, FloodWindow: 5 * time.Second,
	DistanceWindow: 6 * time.Second,
	LargeBytes:     30e9, LargeNodes: 5000, LargeWindow: 30 * time.Second, MemberBytes: 4 << 30,
	SweepMemoryBytes: 1 << 30, SweepVolumeBytes: 1 << 30,
}
