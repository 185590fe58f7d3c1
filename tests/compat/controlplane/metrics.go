package controlplane

import (
	"bytes"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"kvorum/tests/compat/peers"
)

// apiMetrics are the API server's metrics that the test uses.
type apiMetrics struct {
	storage  histogram // requests to the store
	mutating histogram // mutating API requests
	// A watch cache is initialized again, from a full range read, whenever its watch fails.
	cacheInitializations int
}

// histogram is the sum of several series of a Prometheus histogram of seconds.
type histogram struct {
	count, sum float64
	buckets    map[float64]float64 // cumulative counts, by finite upper bound
}

// latency summarizes a histogram.
type latency struct {
	Requests          int
	Mean, Median, P99 time.Duration
	Within5ms         float64 // share of the requests
}

func (p *plane) metrics() apiMetrics {
	page, err := p.api.get("/metrics", "text/plain")
	peers.Must(p.t, err)
	metrics, err := parseMetrics(page)
	peers.Must(p.t, err)
	return metrics
}

// expectStore fails the test unless every member runs `store`. Only kvorum has metrics with its name.
func (p *plane) expectStore(store peers.Program) {
	for _, member := range p.cluster.Members {
		isKvorum := strings.Contains(member.MetricsText(p.t), "\nkvorum_")
		if isKvorum != (store == peers.KvorumProgram) {
			p.t.Fatalf("%s runs the wrong program; metrics of kvorum: %t", member.Name, isKvorum)
		}
	}
}

func parseMetrics(page []byte) (apiMetrics, error) {
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(bytes.NewReader(page))
	metrics := apiMetrics{
		storage: sumSeries(families["etcd_request_duration_seconds"].GetMetric()),
		mutating: sumSeries(
			slices.DeleteFunc(families["apiserver_request_duration_seconds"].GetMetric(), isRead)),
	}
	for _, series := range families["apiserver_watch_cache_initializations_total"].GetMetric() {
		metrics.cacheInitializations += int(series.GetCounter().GetValue())
	}
	return metrics, err
}

func isRead(series *dto.Metric) bool {
	return !slices.ContainsFunc(series.GetLabel(), func(label *dto.LabelPair) bool {
		return label.GetName() == "verb" &&
			slices.Contains([]string{"POST", "PUT", "PATCH", "APPLY", "DELETE"}, label.GetValue())
	})
}

func sumSeries(all []*dto.Metric) histogram {
	total := histogram{buckets: map[float64]float64{}}
	for _, series := range all {
		h := series.GetHistogram()
		total.count += float64(h.GetSampleCount())
		total.sum += h.GetSampleSum()
		for _, bucket := range h.GetBucket() {
			if bound := bucket.GetUpperBound(); !math.IsInf(bound, 1) {
				total.buckets[bound] += float64(bucket.GetCumulativeCount())
			}
		}
	}
	return total
}

// since summarizes the requests that were recorded after `earlier`.
func (h histogram) since(earlier histogram) latency {
	delta := histogram{h.count - earlier.count, h.sum - earlier.sum, map[float64]float64{}}
	if delta.count == 0 {
		return latency{}
	}
	for bound, count := range h.buckets {
		delta.buckets[bound] = count - earlier.buckets[bound]
	}
	return latency{
		Requests: int(delta.count), Mean: seconds(delta.sum / delta.count),
		Median: delta.quantile(0.5), P99: delta.quantile(0.99),
		Within5ms: delta.buckets[0.005] / delta.count,
	}
}

// quantile interpolates within a bucket, as Prometheus does.
func (h histogram) quantile(q float64) time.Duration {
	rank, lower, below := q*h.count, 0.0, 0.0
	for _, upper := range slices.Sorted(maps.Keys(h.buckets)) {
		count := h.buckets[upper]
		if count >= rank {
			return seconds(lower + (upper-lower)*(rank-below)/(count-below))
		}
		lower, below = upper, count
	}
	return seconds(lower)
}

func seconds(s float64) time.Duration { return time.Duration(math.Round(s * float64(time.Second))) }
