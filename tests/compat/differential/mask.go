package differential

import (
	"bytes"
	"cmp"
	"regexp"
	"slices"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"
)

// masked takes out of an answer what depends on the storage engine, or is in no order. Values that
// may only be a little different are reconcile's.
func masked(s step, a answer) answer {
	a.Error = oneKindOfSpace.Replace(a.Error)
	if _, ok := s.(call); ok {
		for i, m := range a.Messages {
			a.Messages[i] = maskedMessage(proto.Clone(m))
		}
	}
	return a
}

// Go's Protobuf varies its texts from build to build, so that nobody relies on them.
var oneKindOfSpace = strings.NewReplacer("\u00a0", " ", "  ", " ")

var simpleToken = regexp.MustCompile(`^[a-zA-Z]{16}\.[0-9]+$`)

func maskedMessage(response proto.Message) proto.Message {
	switch r := response.(type) {
	case *pb.StatusResponse:
		maskStatus(r)
	case *pb.AlarmResponse:
		slices.SortFunc(r.Alarms, func(a, b *pb.AlarmMember) int {
			return cmp.Or(cmp.Compare(a.Alarm, b.Alarm), cmp.Compare(a.MemberID, b.MemberID))
		})
	case *pb.AuthenticateResponse:
		if simpleToken.MatchString(r.Token) {
			r.Token = "one"
		}
	case *pb.LeaseTimeToLiveResponse:
		slices.SortFunc(r.Keys, bytes.Compare)
	case *pb.LeaseLeasesResponse:
		slices.SortFunc(r.Leases, func(a, b *pb.LeaseStatus) int { return cmp.Compare(a.ID, b.ID) })
	}
	return response
}

// maskStatus hides sizes, if they are possible, and that the reference counts an entry as applied a
// moment after its caller was answered.
func maskStatus(r *pb.StatusResponse) {
	if r.RaftAppliedIndex+1 == r.RaftIndex {
		r.RaftAppliedIndex = r.RaftIndex
	}
	if r.DbSize > 0 && r.DbSizeInUse > 0 && r.DbSizeInUse <= r.DbSize {
		r.DbSize, r.DbSizeInUse = 1, 1
	}
	for i, text := range r.Errors {
		r.Errors[i] = oneKindOfSpace.Replace(text)
	}
	slices.Sort(r.Errors)
}
