package main

import (
	"context"
	"errors"
	"fmt"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// With authentication, this user sends the requests. It may read and write all keys.
const (
	benchUser     = "bench"
	benchPassword = "bench"
)

// authFlags make logins cheap, which are not what is measured.
func (s *Server) authFlags() []string {
	if !s.auth {
		return nil
	}
	return []string{"--bcrypt-cost=4"}
}

// logIn sets the user of a client that is about to be made.
func (s *Server) logIn(config *clientv3.Config) {
	if s.auth && s.authEnabled {
		config.Username, config.Password = benchUser, benchPassword
	}
}

// enableAuth makes the users and turns authentication on. The bench user also gets the given roles.
func (c Cluster) enableAuth(ctx context.Context, roles ...string) error {
	client, err := c[0].Connect(ctx)
	if err != nil {
		return err
	}
	defer client.Close()
	everything := clientv3.PermissionType(clientv3.PermReadWrite)
	for i, step := range []func() error{
		func() error { _, err := client.UserAdd(ctx, "root", benchPassword); return err },
		func() error { _, err := client.UserGrantRole(ctx, "root", "root"); return err },
		func() error { _, err := client.UserAdd(ctx, benchUser, benchPassword); return err },
		func() error { _, err := client.RoleAdd(ctx, benchUser); return err },
		func() error {
			_, err := client.RoleGrantPermission(ctx, benchUser, "\x00", "\x00", everything)
			return err
		},
		func() (err error) {
			for _, role := range append(roles, benchUser) {
				err = errors.Join(err, errorOf(client.UserGrantRole(ctx, benchUser, role)))
			}
			return err
		},
		func() error { _, err := client.AuthEnable(ctx); return err },
	} {
		if err := step(); err != nil {
			return fmt.Errorf("enabling authentication, step %d: %w", i+1, err)
		}
	}
	for _, member := range c {
		member.authEnabled = true
	}
	return nil
}
