package main

import (
	"context"
	"encoding/base64"
	"fmt"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.uber.org/zap"
)

// etcd by its JSON gateway. A version is a revision of modification, "" for none.
type etcdJSON struct {
	connection
	lease string
}

func encode(text string) string { return base64.StdEncoding.EncodeToString([]byte(text)) }

// field finds the first `"name":"value"` in a reply.
func field(body, name string) string {
	_, rest, _ := strings.Cut(body, `"`+name+`":"`)
	value, _, _ := strings.Cut(rest, `"`)
	return value
}

func (e *etcdJSON) post(path, body string) (string, error) {
	answer, err := e.request("POST", "/v3/"+path, "Content-Type: application/json\r\n", body)
	if err == nil && answer.status != 200 {
		err = answer.unexpected()
	}
	return answer.body, err
}

func (e *etcdJSON) get(key string) (string, error) {
	body, err := e.post("kv/range", `{"key":"`+encode(key)+`"}`)
	return field(body, "mod_revision"), err
}

func (e *etcdJSON) cas(key, version, value string) (string, error) {
	if version == "" {
		version = "0"
	}
	name := encode(key)
	body, err := e.post("kv/txn", `{"compare":[{"target":"MOD","mod_revision":"`+version+
		`","key":"`+name+`"}],"success":[{"request_put":{"key":"`+name+
		`","value":"`+encode(value)+`"}}]}`)
	if err == nil && !strings.Contains(body, `"succeeded":true`) {
		err = fmt.Errorf("compare failed: %s", body)
	}
	return field(body, "revision"), err
}

func (e *etcdJSON) put(key, value string) error {
	_, err := e.post("kv/put", `{"key":"`+encode(key)+`","value":"`+encode(value)+`"}`)
	return err
}

func (e *etcdJSON) lock(name string) (func() error, error) {
	if e.lease == "" {
		body, err := e.post("lease/grant", `{"TTL":60}`)
		if err != nil {
			return nil, err
		}
		e.lease = field(body, "ID")
	}
	body, err := e.post("lock/lock", `{"name":"`+encode(name)+`","lease":"`+e.lease+`"}`)
	return func() error {
		_, err := e.post("lock/unlock", `{"key":"`+field(body, "key")+`"}`)
		return err
	}, err
}

// etcd by gRPC, with etcd's own client.
type etcdGRPC struct {
	client  *clientv3.Client
	session *concurrency.Session
}

func dialGRPC(port string) (client, error) {
	made, err := clientv3.New(clientv3.Config{Endpoints: []string{"127.0.0.1:" + port},
		DialTimeout: *patience, Logger: zap.NewNop()})
	return &etcdGRPC{client: made}, err
}

func (e *etcdGRPC) close() { e.client.Close() }

func (e *etcdGRPC) get(key string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), *patience)
	defer cancel()
	answer, err := e.client.Get(ctx, key)
	if err != nil || len(answer.Kvs) == 0 {
		return "", err
	}
	return fmt.Sprint(answer.Kvs[0].ModRevision), nil
}

func (e *etcdGRPC) cas(key, version, value string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), *patience)
	defer cancel()
	var revision int64
	fmt.Sscan(version, &revision)
	answer, err := e.client.Txn(ctx).If(clientv3.Compare(clientv3.ModRevision(key), "=", revision)).
		Then(clientv3.OpPut(key, value)).Commit()
	if err != nil {
		return "", err
	}
	if !answer.Succeeded {
		return "", fmt.Errorf("compare failed")
	}
	return fmt.Sprint(answer.Header.Revision), nil
}

func (e *etcdGRPC) put(key, value string) error {
	ctx, cancel := context.WithTimeout(context.Background(), *patience)
	defer cancel()
	_, err := e.client.Put(ctx, key, value)
	return err
}

func (e *etcdGRPC) lock(name string) (func() error, error) {
	ctx, cancel := context.WithTimeout(context.Background(), *patience)
	defer cancel()
	var err error
	if e.session == nil {
		if e.session, err = concurrency.NewSession(e.client); err != nil {
			return nil, err
		}
	}
	mutex := concurrency.NewMutex(e.session, name)
	return func() error { return mutex.Unlock(context.Background()) }, mutex.Lock(ctx)
}
