package peers

import (
	"cmp"
	"io"
	"net/http"
	"strconv"
	"strings"
	"testing"
)

// Metrics maps each series to its value. A series is a name with its labels, as /metrics prints it.
type Metrics map[string]float64

// ParseMetrics parses a response to /metrics. It returns all valid samples, and an error if the
// value of any other is not a number.
func ParseMetrics(text string) (metrics Metrics, firstErr error) {
	metrics = Metrics{}
	for line := range strings.Lines(text) {
		space := strings.LastIndexByte(line, ' ') // The value of a label may contain spaces.
		if space < 0 || line[0] == '#' {
			continue
		}
		value, err := strconv.ParseFloat(strings.TrimSpace(line[space:]), 64)
		if firstErr = cmp.Or(firstErr, err); err == nil {
			metrics[line[:space]] = value
		}
	}
	return metrics, firstErr
}

// Sum returns the sum of the series that start with prefix and contain label, or 0 if there is none.
func (m Metrics) Sum(prefix, label string) (sum float64) {
	for series, value := range m {
		if strings.HasPrefix(series, prefix) && strings.Contains(series, label) {
			sum += value
		}
	}
	return sum
}

// MetricsText returns the server's response to /metrics. It ends the test unless the status is 200.
func (s *Server) MetricsText(t testing.TB) string {
	t.Helper()
	transport := &http.Transport{TLSClientConfig: s.ClientTLS(), DisableKeepAlives: true}
	client := http.Client{Transport: transport, Timeout: CallTimeout}
	response := MustValue(client.Get(s.URL() + "/metrics"))(t)
	defer response.Body.Close()
	text := string(MustValue(io.ReadAll(response.Body))(t))
	if response.StatusCode != http.StatusOK {
		t.Fatalf("/metrics of %s: %s: %s", s.Name, response.Status, text)
	}
	return text
}

// Metrics returns the server's current metrics.
func (s *Server) Metrics(t testing.TB) Metrics {
	t.Helper()
	return MustValue(ParseMetrics(s.MetricsText(t)))(t)
}
