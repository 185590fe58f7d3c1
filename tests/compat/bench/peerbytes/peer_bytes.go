// Package peerbytes counts the bytes that a member receives from its peers. It reads the kernel's counters of
// the member's TCP sockets, so the result includes TLS, and depends neither on the format of a
// transfer nor on the side that opened the connection.
package peerbytes

import (
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// A socket's counter disappears with the socket, so the bytes of its last interval can be missed. The
// connection of a snapshot stays open until the receiver has synced the data and responded.
const socketPollInterval = 25 * time.Millisecond

// Counter polls the sockets of a process until it is stopped.
type Counter struct {
	pid, clientPort int
	bySocket        map[uint64]uint64 // by the socket's cookie, which the kernel never reuses
	stopping        chan struct{}
	stopped         chan error
}

// Start starts to count on all IPv4 connections of a process except those of its client port.
func Start(pid, clientPort int) *Counter {
	p := &Counter{pid, clientPort, map[uint64]uint64{}, make(chan struct{}), make(chan error)}
	go func() {
		for last := false; ; {
			if err := p.poll(); err != nil || last {
				p.stopped <- err
				return
			}
			select {
			case <-p.stopping:
				last = true
			case <-time.After(socketPollInterval):
			}
		}
	}()
	return p
}

func (p *Counter) Stop() error {
	close(p.stopping)
	return <-p.stopped
}

// Total returns the count. It must be called after Stop.
func (p *Counter) Total() (sum uint64) {
	for _, bytes := range p.bySocket {
		sum += bytes
	}
	return sum
}

func (p *Counter) poll() error {
	sockets, err := tcpSockets()
	if err != nil {
		return fmt.Errorf("listing TCP sockets: %w", err)
	}
	dir := fmt.Sprintf("/proc/%d/fd", p.pid)
	descriptors, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	open := map[string]bool{}
	for _, descriptor := range descriptors {
		if target, err := os.Readlink(filepath.Join(dir, descriptor.Name())); err == nil {
			open[target] = true
		}
	}
	for _, socket := range sockets {
		if socket.localPort != p.clientPort && open[fmt.Sprintf("socket:[%d]", socket.inode)] {
			p.bySocket[socket.cookie] = socket.received
		}
	}
	return nil
}

type tcpSocket struct {
	localPort        int
	inode            uint32
	cookie, received uint64
}

// tcpSockets returns the connected IPv4 sockets of the network namespace, as described in sock_diag(7).
func tcpSockets() ([]tcpSocket, error) {
	const (
		requestBytes = unix.NLMSG_HDRLEN + 56 // struct inet_diag_req_v2
		states       = 1<<unix.BPF_TCP_ESTABLISHED | 1<<unix.BPF_TCP_CLOSE_WAIT |
			1<<unix.BPF_TCP_FIN_WAIT1 | 1<<unix.BPF_TCP_FIN_WAIT2
	)
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, unix.NETLINK_SOCK_DIAG)
	if err != nil {
		return nil, err
	}
	defer unix.Close(fd)
	request := make([]byte, requestBytes)
	binary.NativeEndian.PutUint32(request, requestBytes)
	binary.NativeEndian.PutUint16(request[4:], unix.SOCK_DIAG_BY_FAMILY)
	binary.NativeEndian.PutUint16(request[6:], unix.NLM_F_REQUEST|unix.NLM_F_DUMP)
	copy(request[unix.NLMSG_HDRLEN:], []byte{unix.AF_INET, unix.IPPROTO_TCP, 1 << (inetDiagInfo - 1)})
	binary.NativeEndian.PutUint32(request[unix.NLMSG_HDRLEN+4:], states)
	if _, err := unix.Write(fd, request); err != nil {
		return nil, err
	}
	var sockets []tcpSocket
	for buffer := make([]byte, 32<<10); ; {
		n, err := unix.Read(fd, buffer)
		if err != nil {
			return nil, err
		}
		messages, err := syscall.ParseNetlinkMessage(buffer[:n])
		if err != nil {
			return nil, err
		}
		for _, message := range messages {
			switch message.Header.Type {
			case unix.NLMSG_DONE:
				return sockets, nil
			case unix.NLMSG_ERROR:
				return nil, unix.Errno(-int32(binary.NativeEndian.Uint32(message.Data)))
			}
			if socket, ok := parseTCPSocket(message.Data); ok {
				sockets = append(sockets, socket)
			}
		}
	}
}

// inetDiagInfo is the type of the attribute that holds a struct tcp_info.
const inetDiagInfo = 2

// parseTCPSocket parses a struct inet_diag_msg and its attributes. It returns false without a tcp_info.
func parseTCPSocket(data []byte) (tcpSocket, bool) {
	const portOffset, cookieOffset, inodeOffset, messageBytes = 4, 44, 68, 72
	const receivedOffset = unix.SizeofRtAttr + unsafe.Offsetof(unix.TCPInfo{}.Bytes_received)
	for rest := data[messageBytes:]; len(rest) >= unix.SizeofRtAttr; {
		if binary.NativeEndian.Uint16(rest[2:]) == inetDiagInfo {
			return tcpSocket{
				localPort: int(binary.BigEndian.Uint16(data[portOffset:])),
				inode:     binary.NativeEndian.Uint32(data[inodeOffset:]),
				cookie:    binary.NativeEndian.Uint64(data[cookieOffset:]),
				received:  binary.NativeEndian.Uint64(rest[receivedOffset:]),
			}, true
		}
		aligned := (int(binary.NativeEndian.Uint16(rest)) + unix.RTA_ALIGNTO - 1) &^ (unix.RTA_ALIGNTO - 1)
		rest = rest[min(aligned, len(rest)):]
	}
	return tcpSocket{}, false
}
