package main

// The shapes of the sweep. Each has many of one thing, and little of everything else.

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// shape is a kind of data. The requests of each function grow at most in proportion to the size.
type shape struct {
	name              string
	usual             int // The sweep runs this size, and sweepFactor times as much.
	auth              bool
	load, use, remove func(*sweep, context.Context) error
}

var shapes = []shape{
	{"keys", 100_000, false, (*sweep).loadKeys, (*sweep).getKeys, (*sweep).deleteKeys},
	{"versions", 1000, false, (*sweep).loadVersions, (*sweep).getVersions, (*sweep).deleteKeys},
	{"values", 2000, false, (*sweep).loadMixedValues, (*sweep).getKeys, (*sweep).deleteKeys},
	{"watches", 1000, false, (*sweep).loadWatches, (*sweep).notifyWatches, (*sweep).cancelWatches},
	{"leases", 5000, false, (*sweep).loadLeases, (*sweep).renewLeases, (*sweep).revokeLeases},
	{"users", 100, true, (*sweep).loadUsers, (*sweep).logInUsers, (*sweep).deleteUsers},
	{"permissions", 200, true, (*sweep).loadPermissions, (*sweep).usePermissions, (*sweep).revokePermissions},
}

const smallValueBytes = 64

// putRandom writes a value that does not compress.
func putRandom(key string, bytes int, options ...clientv3.OpOption) clientv3.Op {
	value := make([]byte, bytes)
	rand.Read(value)
	return clientv3.OpPut(key, string(value), options...)
}

// otherKey returns one of a few keys that belong to no shape.
func otherKey(i int) string { return fmt.Sprintf("other/%d", i%fillBatch) }

func errorOf[Response any](_ Response, err error) error { return err }

// each calls do concurrently for each item of the shape, with a client of the leader.
func (s *sweep) each(ctx context.Context, do func(*clientv3.Client, int) error) error {
	return forEach(ctx, s.Bed, s.size, sweepWorkers, do)
}

// inOrder is for changes of users and roles, each of which makes concurrent requests start again.
func (s *sweep) inOrder(ctx context.Context, do func(*clientv3.Client, int) error) error {
	return forEach(ctx, s.Bed, s.size, 1, do)
}

func (s *sweep) loadKeys(ctx context.Context) error {
	return putBatches(ctx, s.Bed, s.size, func(i int) clientv3.Op { return putRandom(storeKey(i), smallValueBytes) })
}

func (s *sweep) getKeys(ctx context.Context) error {
	gets := s.Sizes.part(2000)
	return forEach(ctx, s.Bed, gets, sweepWorkers, func(client *clientv3.Client, i int) error {
		return errorOf(client.Get(ctx, storeKey(i*s.size/gets)))
	})
}

// deleteKeys uses one request, or small ones if kvorum lacks the memory for that.
func (s *sweep) deleteKeys(ctx context.Context) error {
	_, err := s.client.Delete(ctx, sweepPrefix, clientv3.WithPrefix())
	if !errors.Is(err, rpctypes.ErrTooManyRequests) {
		return err
	}
	s.announce("deleting in pages")
	for i := 0; i < int(s.keys); i += sweepPageKeys {
		if _, err := s.client.Delete(ctx, storeKey(i), clientv3.WithRange(storeKey(i+sweepPageKeys))); err != nil {
			return err
		}
	}
	return nil
}

// loadVersions writes each of 100 keys as often as the size says.
func (s *sweep) loadVersions(ctx context.Context) error {
	return putBatches(ctx, s.Bed, s.size*fillBatch, func(i int) clientv3.Op {
		return putRandom(storeKey(i%fillBatch), smallValueBytes)
	})
}

// getVersions reads every version of one key.
func (s *sweep) getVersions(ctx context.Context) error {
	return s.each(ctx, func(client *clientv3.Client, i int) error {
		return errorOf(client.Get(ctx, storeKey(0), clientv3.WithRev(int64(i+2))))
	})
}

// loadMixedValues rewrites one value of 500 KB among lasting values of 10 KB and 100 bytes.
func (s *sweep) loadMixedValues(ctx context.Context) error {
	return putBatches(ctx, s.Bed, s.size, func(i int) clientv3.Op {
		switch {
		case i%fillBatch == 0:
			return putRandom(storeKey(0), 500_000)
		case i%10 == 5:
			return putRandom(storeKey(i), 10_000)
		}
		return putRandom(storeKey(i), 100)
	})
}

// loadWatches has one client of the follower watch each key until the phase "delete".
func (s *sweep) loadWatches(ctx context.Context) (err error) {
	if err = errors.Join(s.loadKeys(ctx), s.follower.awaitRead(ctx)); err != nil {
		return err
	}
	lasting := context.WithoutCancel(ctx)
	watcher, err := s.follower.Connect(lasting)
	if err != nil {
		return err
	}
	s.watcher = watcher
	defer context.AfterFunc(ctx, func() { watcher.Close() })()
	for i := range s.size {
		s.watches = append(s.watches, watcher.Watch(lasting, storeKey(i)))
	}
	return ctx.Err()
}

// notifyWatches writes each watched key, and waits for its event.
func (s *sweep) notifyWatches(ctx context.Context) error {
	if len(s.watches) == 0 {
		return nil
	}
	if err := s.loadKeys(ctx); err != nil {
		return err
	}
	for i, watch := range s.watches {
		select {
		case response := <-watch:
			if len(response.Events) == 0 {
				return errors.Join(fmt.Errorf("the watch of %s has ended", storeKey(i)), response.Err())
			}
		case <-ctx.Done():
			return fmt.Errorf("waiting for the event of %s: %w", storeKey(i), ctx.Err())
		}
	}
	return nil
}

func (s *sweep) cancelWatches(ctx context.Context) error {
	s.close()
	return s.deleteKeys(ctx)
}

// loadLeases attaches one key to each lease.
func (s *sweep) loadLeases(ctx context.Context) error {
	s.leases = make([]clientv3.LeaseID, s.size)
	err := s.each(ctx, func(client *clientv3.Client, i int) error {
		lease, err := client.Grant(ctx, 7200)
		if err == nil {
			s.leases[i] = lease.ID
		}
		return err
	})
	if err != nil {
		return err
	}
	return putBatches(ctx, s.Bed, s.size, func(i int) clientv3.Op {
		return putRandom(storeKey(i), smallValueBytes, clientv3.WithLease(s.leases[i]))
	})
}

func (s *sweep) renewLeases(ctx context.Context) error {
	return errors.Join(errorOf(s.client.Leases(ctx)), s.each(ctx, func(client *clientv3.Client, i int) error {
		return errorOf(client.KeepAliveOnce(ctx, s.leases[i]))
	}))
}

// revokeLeases revokes only a tenth, because each revocation takes etcd milliseconds.
func (s *sweep) revokeLeases(ctx context.Context) error {
	return forEach(ctx, s.Bed, s.size/10, sweepWorkers, func(client *clientv3.Client, i int) error {
		return errorOf(client.Revoke(ctx, s.leases[i]))
	})
}

// tenant is the name of a user and of its role.
func tenant(i int) string { return fmt.Sprintf("tenant-%d", i) }

func addTenant(ctx context.Context, client *clientv3.Client, name string) error {
	return errors.Join(errorOf(client.UserAdd(ctx, name, benchPassword)), errorOf(client.RoleAdd(ctx, name)),
		errorOf(client.UserGrantRole(ctx, name, name)))
}

func permit(ctx context.Context, client *clientv3.Client, role, key string) error {
	return errorOf(client.RoleGrantPermission(ctx, role, key, "", clientv3.PermissionType(clientv3.PermReadWrite)))
}

// getAs logs in at the follower, and reads the keys from `first` up to `end`.
func (s *sweep) getAs(ctx context.Context, user string, first, end int) error {
	client, err := clientv3.New(clientv3.Config{Context: ctx, Endpoints: []string{s.follower.Addr()},
		Logger: s.client.GetLogger(), Username: user, Password: benchPassword})
	if err != nil {
		return err
	}
	defer client.Close()
	for i := first; i < end && err == nil; i++ {
		_, err = client.Get(ctx, storeKey(i), clientv3.WithSerializable())
	}
	return err
}

// loadUsers gives each user a role with one key.
func (s *sweep) loadUsers(ctx context.Context) error {
	return errors.Join(s.loadKeys(ctx), s.inOrder(ctx, func(client *clientv3.Client, i int) error {
		return errors.Join(addTenant(ctx, client, tenant(i)), permit(ctx, client, tenant(i), storeKey(i)))
	}))
}

func (s *sweep) logInUsers(ctx context.Context) error {
	return s.inOrder(ctx, func(_ *clientv3.Client, i int) error { return s.getAs(ctx, tenant(i), i, i+1) })
}

func (s *sweep) deleteUsers(ctx context.Context) error {
	return s.inOrder(ctx, func(client *clientv3.Client, i int) error {
		return errors.Join(errorOf(client.UserDelete(ctx, tenant(i))), errorOf(client.RoleDelete(ctx, tenant(i))))
	})
}

// loadPermissions gives one role a permission for each key.
func (s *sweep) loadPermissions(ctx context.Context) error {
	return errors.Join(s.loadKeys(ctx), addTenant(ctx, s.client, tenant(0)),
		s.inOrder(ctx, func(client *clientv3.Client, i int) error { return permit(ctx, client, tenant(0), storeKey(i)) }))
}

func (s *sweep) usePermissions(ctx context.Context) error { return s.getAs(ctx, tenant(0), 0, s.size) }

func (s *sweep) revokePermissions(ctx context.Context) error {
	return s.inOrder(ctx, func(client *clientv3.Client, i int) error {
		return errorOf(client.RoleRevokePermission(ctx, tenant(0), storeKey(i), ""))
	})
}
