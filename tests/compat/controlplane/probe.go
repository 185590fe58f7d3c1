package controlplane

import (
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"
)

const (
	probeInterval  = 50 * time.Millisecond
	configMapsPath = "/api/v1/namespaces/default/configmaps"
)

// probe creates, updates and deletes ConfigMaps at a fixed rate, and times each write.
type probe struct {
	plane *plane
	stop  func()

	mu     sync.Mutex
	idle   []metadata // ConfigMaps that were created and have had no other request
	writes []timedWrite
}

type timedWrite struct {
	start, end time.Time
	failed     bool
}

// impact is the effect of a fault on the probe's writes.
type impact struct {
	Stall        time.Duration // longest time without an acknowledged write
	SlowestWrite time.Duration // until its acknowledgement or its failure
	FailedWrites int
}

func (p *plane) startProbe() *probe {
	started := &probe{plane: p}
	started.stop = p.every(probeInterval, func(i int) {
		start := time.Now()
		err := started.write(i)
		started.mu.Lock()
		defer started.mu.Unlock()
		started.writes = append(started.writes, timedWrite{start, time.Now(), err != nil})
	})
	return started
}

// write sends request number i. Of five requests, three create, one updates and one deletes.
func (p *probe) write(i int) error {
	api, ledger := p.plane.api, p.plane.ledger
	target, found := metadata{}, false
	if i%5 >= 3 {
		target, found = p.takeIdle()
	}
	key, path := target.key(configMapsPath), configMapsPath+"/"+target.Name
	switch {
	case !found:
		created, err := api.write(http.MethodPost, configMapsPath,
			fmt.Sprintf(`{"metadata": {"name": "probe-%d"}, "data": {"state": "created"}}`, i))
		if err == nil {
			ledger.stored(created.key(configMapsPath), created.version)
			p.addIdle(created)
		}
		return err
	case i%5 == 3:
		updated, err := api.write(http.MethodPatch, path, `{"data": {"state": "updated"}}`)
		if err == nil {
			ledger.stored(key, updated.version)
		}
		return err
	default:
		_, err := api.write(http.MethodDelete, path, "")
		ledger.removed(key, err == nil)
		return err
	}
}

func (p *probe) addIdle(configMap metadata) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.idle = append(p.idle, configMap)
}

func (p *probe) takeIdle() (configMap metadata, found bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.idle) == 0 {
		return metadata{}, false
	}
	configMap, p.idle = p.idle[0], p.idle[1:]
	return configMap, true
}

// impactBetween summarizes the writes of a period. A write belongs to the period in which it started.
func impactBetween(writes []timedWrite, from, to time.Time) impact {
	var result impact
	acknowledgements := []time.Time{from, to}
	for _, w := range writes {
		if !w.failed && w.end.After(from) && w.end.Before(to) {
			acknowledgements = append(acknowledgements, w.end)
		}
		if w.start.Before(from) || !w.start.Before(to) {
			continue
		}
		result.SlowestWrite = max(result.SlowestWrite, w.end.Sub(w.start))
		if w.failed {
			result.FailedWrites++
		}
	}
	slices.SortFunc(acknowledgements, time.Time.Compare)
	for i, next := range acknowledgements[1:] {
		result.Stall = max(result.Stall, next.Sub(acknowledgements[i]))
	}
	return result
}
