//go:build ignore

// Writes what the fuzz targets begin with: bytes that etcd's own packages make, or take. Other files in
// the corpora are left alone: those that a fuzzer has found, and database files.
//
//	cd tests/compat && go run ../fuzz/corpus.go ../fuzz/corpus
package main

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"encoding/pem"
	"flag"
	"fmt"
	"hash/crc32"
	"math/big"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"
	"go.uber.org/zap"
	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/protobuf/encoding/protodelim"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/embed"
	"go.etcd.io/etcd/server/v3/etcdserver/api/membership"
	"go.etcd.io/etcd/server/v3/etcdserver/api/snap"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.etcd.io/raft/v3/raftpb"
)

func ptr[T any](v T) *T { return &v }

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](v T, err error) T {
	check(err)
	return v
}

func write(target, name string, content []byte) {
	dir := filepath.Join(os.Args[1], target)
	check(os.MkdirAll(dir, 0o755))
	check(os.WriteFile(filepath.Join(dir, name), content, 0o644))
}

// onlyFile returns the contents of the one file that matches.
func onlyFile(pattern string) []byte {
	names := must(filepath.Glob(pattern))
	if len(names) != 1 {
		panic(pattern)
	}
	return must(os.ReadFile(names[0]))
}

var voters = &raftpb.ConfState{Voters: []uint64{1, 2, 3}}

func entries() (all []*raftpb.Entry) {
	for i, r := range requests() {
		data := must(proto.Marshal(r))
		all = append(all, &raftpb.Entry{Term: ptr(uint64(2)), Index: ptr(uint64(i + 1)), Data: data})
	}
	return all
}

func logFiles() {
	dir := must(os.MkdirTemp("", "corpus"))
	defer os.RemoveAll(dir)
	log := must(wal.Create(zap.NewNop(), filepath.Join(dir, "wal"), []byte{0x08, 0x07, 0x10, 0x09}))
	check(log.Save(&raftpb.HardState{Term: ptr(uint64(2)), Vote: ptr(uint64(1)), Commit: ptr(uint64(3))}, entries()))
	check(log.SaveSnapshot(&walpb.Snapshot{Index: ptr(uint64(2)), Term: ptr(uint64(2)), ConfState: voters}))
	check(log.Close())
	segment := onlyFile(filepath.Join(dir, "wal", "*.wal"))
	write("wal", "segment", append(bytes.TrimRight(segment, "\x00"), make([]byte, 16)...))

	check(snap.New(zap.NewNop(), dir).SaveSnap(&raftpb.Snapshot{Data: []byte(`{"Root":{}}`),
		Metadata: &raftpb.SnapshotMetadata{ConfState: voters, Index: ptr(uint64(9)), Term: ptr(uint64(2))}}))
	write("snap", "snapshot", onlyFile(filepath.Join(dir, "*.snap")))
}

// legacyRequest is how a member of etcd 3.5 publishes its name.
func legacyRequest() (b []byte) {
	for i, text := range []string{"PUT", "/0/members/8e9e05c52164694d/attributes", `{"name":"m1","clientURLs":["http://127.0.0.1:2379"]}`} {
		b = protowire.AppendTag(b, protowire.Number(i+2), protowire.BytesType)
		b = protowire.AppendString(b, text)
	}
	return b
}

func requests() []*pb.InternalRaftRequest {
	nested := &pb.TxnRequest{Success: []*pb.RequestOp{
		{Request: &pb.RequestOp_RequestDeleteRange{RequestDeleteRange: &pb.DeleteRangeRequest{Key: []byte("a"), RangeEnd: []byte{0}, PrevKv: true}}},
	}}
	txn := &pb.TxnRequest{
		Compare: []*pb.Compare{{Result: pb.Compare_GREATER, Target: pb.Compare_VERSION, Key: []byte("a"),
			TargetUnion: &pb.Compare_Version{Version: 3}, RangeEnd: []byte("c")}},
		Success: []*pb.RequestOp{
			{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: []byte("b"), Value: []byte("v"), PrevKv: true}}},
			{Request: &pb.RequestOp_RequestRange{RequestRange: &pb.RangeRequest{Key: []byte("a"), RangeEnd: []byte("z"), Limit: 2,
				SortOrder: pb.RangeRequest_DESCEND, SortTarget: pb.RangeRequest_MOD}}},
		},
		Failure: []*pb.RequestOp{{Request: &pb.RequestOp_RequestTxn{RequestTxn: nested}}},
	}
	all := []*pb.InternalRaftRequest{
		{Put: &pb.PutRequest{Key: []byte("a"), Value: []byte("b")}},
		{Txn: txn},
		{DeleteRange: &pb.DeleteRangeRequest{Key: []byte("a"), RangeEnd: []byte("b"), PrevKv: true}},
		{Compaction: &pb.CompactionRequest{Revision: 1, Physical: true}},
		{LeaseGrant: &pb.LeaseGrantRequest{TTL: 60, ID: 7}},
		{LeaseRevoke: &pb.LeaseRevokeRequest{ID: 7}},
		{Alarm: &pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE, MemberID: 1, Alarm: pb.AlarmType_NOSPACE}},
		{AuthUserAdd: &pb.AuthUserAddRequest{Name: "ann", Options: &authpb.UserAddOptions{NoPassword: true}}},
		{AuthRoleAdd: &pb.AuthRoleAddRequest{Name: "reader"}},
	}
	for i, r := range all {
		r.Header = &pb.RequestHeader{ID: uint64(i + 1)}
	}
	return all
}

// severalWrites is a transaction that changes several keys, and reads what it has changed.
func severalWrites() []byte {
	txn := &pb.TxnRequest{}
	for _, key := range []string{"a", "b", "c", "d"} {
		put := &pb.PutRequest{Key: []byte(key), Value: []byte("v")}
		txn.Success = append(txn.Success, &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: put}})
	}
	all := &pb.RangeRequest{Key: []byte("a"), RangeEnd: []byte("z")}
	txn.Success = append(txn.Success, &pb.RequestOp{Request: &pb.RequestOp_RequestRange{RequestRange: all}})
	var sequence bytes.Buffer
	must(protodelim.MarshalTo(&sequence, &pb.InternalRaftRequest{Txn: txn}))
	return sequence.Bytes()
}

func requestsAndBodies() {
	var sequence bytes.Buffer
	for _, r := range requests() {
		must(protodelim.MarshalTo(&sequence, r))
		for _, field := range []struct {
			name    string
			message proto.Message
			is      bool
		}{
			{"put", r.Put, r.Put != nil}, {"txn", r.Txn, r.Txn != nil}, {"delete", r.DeleteRange, r.DeleteRange != nil},
			{"compact", r.Compaction, r.Compaction != nil}, {"grant", r.LeaseGrant, r.LeaseGrant != nil},
			{"alarm", r.Alarm, r.Alarm != nil}, {"user", r.AuthUserAdd, r.AuthUserAdd != nil},
		} {
			if field.is {
				write("gateway", field.name, must(protojson.Marshal(field.message)))
			}
		}
	}
	write("request", "sequence", sequence.Bytes())
	write("request", "several-writes", severalWrites())
	write("request", "legacy", legacyRequest())
	watch := &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: &pb.WatchCreateRequest{
		Key: []byte("a"), RangeEnd: []byte{0}, StartRevision: 5, Filters: []pb.WatchCreateRequest_FilterType{pb.WatchCreateRequest_NOPUT}}}}
	write("gateway", "watch", must(protojson.Marshal(watch)))
}

func ofLength(message proto.Message) []byte {
	b := must(proto.Marshal(message))
	return append(binary.BigEndian.AppendUint64(nil, uint64(len(b))), b...)
}

func peerBytes() {
	heartbeat := &raftpb.Message{Type: ptr(raftpb.MsgHeartbeat), To: ptr(uint64(2)), From: ptr(uint64(1)), Term: ptr(uint64(2)), Commit: ptr(uint64(3))}
	appended := &raftpb.Message{Type: ptr(raftpb.MsgApp), To: ptr(uint64(2)), From: ptr(uint64(1)), Term: ptr(uint64(2)),
		LogTerm: ptr(uint64(0)), Index: ptr(uint64(0)), Entries: entries()[:2], Commit: ptr(uint64(1))}
	write("peer", "message", must(proto.Marshal(appended)))
	write("peer", "message-stream", append(ofLength(heartbeat), ofLength(appended)...))
	stream := append([]byte{0, 2}, ofLength(appended)...)
	stream = append(stream, 1)
	stream = binary.BigEndian.AppendUint64(stream, 1)
	stream = append(stream, ofLength(entries()[2])...)
	write("peer", "msgapp-stream", binary.BigEndian.AppendUint64(stream, 2))
	member := membership.Member{ID: 7, RaftAttributes: membership.RaftAttributes{PeerURLs: []string{"http://127.0.0.1:2380"}, IsLearner: true},
		Attributes: membership.Attributes{Name: "m1", ClientURLs: []string{"http://127.0.0.1:2379"}}}
	write("peer", "member", must(json.Marshal(member)))
	write("peer", "change", must(json.Marshal(membership.ConfigChangeContext{Member: member, IsPromote: true})))
}

func http2Bytes() {
	var head, out bytes.Buffer
	encoder := hpack.NewEncoder(&head)
	for _, field := range [][2]string{{":method", "POST"}, {":scheme", "http"}, {":path", "/etcdserverpb.KV/Put"}, {":authority", "127.0.0.1:2379"},
		{"content-type", "application/grpc"}, {"te", "trailers"}, {"grpc-timeout", "5S"}, {"token", "abc.1"}} {
		check(encoder.WriteField(hpack.HeaderField{Name: field[0], Value: field[1]}))
	}
	out.WriteString(http2.ClientPreface)
	framer := http2.NewFramer(&out, nil)
	check(framer.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: 1 << 20}))
	cut := head.Len() / 2
	check(framer.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: head.Bytes()[:cut]}))
	check(framer.WriteContinuation(1, true, head.Bytes()[cut:]))
	message := must(proto.Marshal(&pb.PutRequest{Key: []byte("a"), Value: []byte("b")}))
	data := append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(message))), message...)
	check(framer.WriteData(1, false, data[:3]))
	check(framer.WriteData(1, true, data[3:]))
	check(framer.WritePing(false, [8]byte{1}))
	check(framer.WriteRSTStream(1, http2.ErrCodeCancel))
	write("http2", "put", out.Bytes())
}

func secrets() {
	token := jwt.NewWithClaims(jwt.SigningMethodHS256, jwt.MapClaims{"username": "ann", "revision": 7, "exp": 4_000_000_000})
	write("token", "signed", []byte(must(token.SignedString([]byte("secret")))))
	write("token", "json", []byte(`{"alg":"HS256","typ":"JWT"}`+"\n"+`{"exp":4000000000,"revision":7,"username":"ann"}`))
	write("token", "simple", []byte("abcdefghijklmnop.12"))

	// Keys of zeros and a one, which are nobody's.
	private := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	public := private.Public()
	template := &x509.Certificate{SerialNumber: big.NewInt(7), NotAfter: time.Unix(4_000_000_000, 0), DNSNames: []string{"a.test"}}
	block := func(kind string, der []byte, headers map[string]string) []byte {
		return pem.EncodeToMemory(&pem.Block{Type: kind, Headers: headers, Bytes: der})
	}
	certificate := block("CERTIFICATE", must(x509.CreateCertificate(rand.Reader, template, template, public, private)), nil)
	write("pem", "certificate", append(certificate,
		block("PUBLIC KEY", must(x509.MarshalPKIXPublicKey(public)), map[string]string{"Of": "ann"})...))
	write("pem", "key", block("PRIVATE KEY", must(x509.MarshalPKCS8PrivateKey(private)), nil))
	one := append(make([]byte, 31), 1)
	write("pem", "ec-key", block("EC PRIVATE KEY", must(x509.MarshalECPrivateKey(must(ecdsa.ParseRawPrivateKey(elliptic.P256(), one)))), nil))
}

func settings() {
	var flags, file bytes.Buffer
	set := flag.NewFlagSet("etcd", flag.PanicOnError)
	embed.NewConfig().AddFlags(set)
	set.VisitAll(func(f *flag.Flag) {
		fmt.Fprintf(&flags, "--%s=%s\n", f.Name, f.DefValue)
		value := any(f.DefValue)
		if getter, ok := f.Value.(flag.Getter); ok {
			value = getter.Get()
		}
		fmt.Fprintf(&file, "%s: %s\n", f.Name, must(json.Marshal(value)))
	})
	write("flags", "defaults", flags.Bytes())
	write("config_file", "defaults", file.Bytes())
	write("flags", "member", []byte("--name=m1\n--data-dir\n/tmp/m1\n--listen-client-urls=http://127.0.0.1:2379\n"+
		"--advertise-client-urls=http://127.0.0.1:2379\n--initial-cluster=m1=http://127.0.0.1:2380\n"+
		"--initial-advertise-peer-urls=http://127.0.0.1:2380\n--auto-compaction-retention=1h\n--quota-backend-bytes=0x1000\nETCD_MAX_WALS=3"))
	write("config_file", "member", []byte("name: 'm1'   # quoted\ndata-dir:\nsnapshot-count: 010\n"+
		"listen-client-urls: http://127.0.0.1:2379,http://127.0.0.1:4001\nadvertise-client-urls: http://127.0.0.1:2379\n"+
		"client-transport-security: {client-cert-auth: no, cert-file: ~}\nlog-outputs: [stderr]\ncors: &any '*'\nhost-whitelist: *any\n"+
		"warning-apply-duration: 100000000\nfeature-gates: CompactHashCheck=true\n"))
}

// checkpointSeeds splits the request body that the tests keep of checkpoint format 1.
func checkpointSeeds() {
	body := must(os.ReadFile(filepath.Join(os.Args[1], "../../server/snapshot/checkpoint-1.bin")))
	end := 8 + binary.BigEndian.Uint64(body)
	offer, contents := bytes.NewBuffer(body[8:end]), bytes.NewBuffer(body[end:])
	number := func() int { return int(must(binary.ReadUvarint(offer))) }
	offer.Next(number())
	afterMessage := offer.Bytes()[:offer.Len()-8]
	number() // The origin.
	files := map[string][]byte{}
	for range number() {
		name := string(offer.Next(number()))
		kind, _, _ := strings.Cut(strings.ToLower(strings.TrimLeft(name, "0123456789.")), "-")
		files[kind] = contents.Next(number()) // The last SST file is enough.
		number()                              // The offset.
	}
	for kind, content := range files {
		write("checkpoint", kind, content)
	}
	var longest []byte
	for records := bytes.NewBuffer(files["manifest"]); records.Len() > 0; {
		header := records.Next(7)
		if edit := records.Next(int(binary.LittleEndian.Uint16(header[4:]))); len(edit) > len(longest) {
			longest = edit
		}
	}
	write("checkpoint", "edit", longest)
	write("checkpoint", "name", []byte("000012.sst"))
	write("checkpoint", "offsets", append(binary.AppendUvarint(nil, 16<<20), 100, 0))

	// The original message has 6 KB of JSON, which would absorb most mutations. This one is a MsgSnap
	// from member 1 to member 2 in term 3, with three voters at index 12.
	message := "\x08\x07\x10\x02\x18\x01\x20\x03" +
		"\x4a\x12\x0a\x02{}\x12\x0c\x0a\x06\x08\x01\x08\x02\x08\x03\x10\x0c\x18\x03"
	small := append(append([]byte{byte(len(message))}, message...), afterMessage...)
	write("checkpoint", "offer-without-checksum", small)
	checksum := crc32.Checksum(small, crc32.MakeTable(crc32.Castagnoli))
	write("checkpoint", "offer", binary.BigEndian.AppendUint64(small, uint64(checksum)))
}

// ownProtocolSeeds writes messages that etcd does not have, as the headers of their decoders describe them.
func ownProtocolSeeds() {
	write("renewal", "request", must(binary.Append(nil, binary.BigEndian, []int64{7, 1 << 62, -5})))
	write("renewal", "response", must(binary.Append(nil, binary.BigEndian, []int64{7, 60, 1 << 62, -1, -5, -2})))

	write("digest", "report", []byte(`{"member":"8e9e05c52164694d","parts":["revision","compact-revision",`+
		`"keys","values","history","leases","auth","members"],"checkpoints":[[32,17,5,9142,1,2,3,4,5],`+
		`[34,19,5,18446744073709551615,null,null,3,4,5]],"terms":[[0,0],[1,1],[33,2]]}`))
	write("digest", "unknown-part", []byte(`{"member":"1","parts":["future","keys"],"checkpoints":[[8,"x",7]],"terms":[]}`))

	encode := func(text string) string { return base64.StdEncoding.EncodeToString([]byte(text)) }
	write("relay", "envelope", []byte("200\nX-Etcd-Cluster-ID: cdf818194e3a8c32\nX-Kvorum-From: 1\nX-Kvorum-To: 2\n"+
		"X-Kvorum-Ticket: "+encode("0123456789abcdef")+"\n\n"))
	// The body is a RelayRequest for a linearizable member list from member 2.
	write("relay", "forwarded", []byte("200\nX-Kvorum-Timeout-Ms: 15000\nX-Kvorum-Address: "+encode("127.0.0.1:40000")+
		"\nX-Kvorum-Token: "+encode("abcdefghijklmnop.12")+"\nX-Kvorum-Certificate: "+encode("ann")+
		"\nX-Kvorum-Certificate-User: true\n\n\x08\x02\x1a\x02\x08\x01\x40\x01"))
	write("relay", "response", []byte("200\nX-Kvorum-Code: 0\n\n\x12\x053.7.4"))
	write("relay", "error", []byte("200\nX-Kvorum-Code: 7\n\netcdserver: permission denied"))
	write("relay", "refusal", []byte("403\nX-Kvorum-Refusal: unknown ticket\n\nunknown ticket\n"))
}

func main() {
	logFiles()
	requestsAndBodies()
	peerBytes()
	http2Bytes()
	secrets()
	settings()
	checkpointSeeds()
	ownProtocolSeeds()
}
