package accidents

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"kvorum/tests/compat/alerts"
)

func scrapeMembers(members []*member) alerts.Scrape {
	s := alerts.Scrape{}
	for _, m := range members {
		if code, body := get(m, "/metrics", scrapeTimeout); code == http.StatusOK {
			s.Add(m.name, "up 1\n"+body)
		} else {
			s.Add(m.name, "up 0")
		}
	}
	return s
}

func TestAlertRules(t *testing.T) {
	const (
		passed = `grpc_server_handled_total{grpc_method="Ask",grpc_code="OK"} `
		failed = `grpc_server_handled_total{grpc_method="Ask",grpc_code="Unavailable"} `
		bucket = `grpc_server_handling_seconds_bucket{grpc_type="unary",grpc_method="Sample",le=`
	)
	rules := alerts.Load(t)
	for name, c := range map[string]struct{ before, after, allowed, want string }{
		"past failures": {before: failed + "2", after: failed + "2\n" + passed + "98"},
		"2 % failures":  {after: failed + "2\n" + passed + "98", want: "etcdHighNumberOfFailedGRPCRequests"},
		"slow":          {after: bucket + "\"1\"} 0\n" + bucket + `"+Inf"} 1`, want: "etcdGRPCRequestsSlow"},
		"shipped rule":  {after: "kvorum_disk_free_bytes 1e+06", want: "kvorumDiskLowSpace"},
		"allowed":       {after: "kvorum_disk_free_bytes 1e+06", allowed: "kvorumDiskLowSpace"},
	} {
		before, after := alerts.Scrape{}, alerts.Scrape{}
		before.Add("m1", c.before)
		after.Add("m1", c.after)
		err := rules.Judge(before, after, c.allowed)
		if (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: got %v, want %q", name, err, c.want)
		}
	}
}
