// strong asks a cluster for keys with one order, one request in flight on each connection, and
// prints a line of JSON: requests a second, and for a second of the servers' processor time.
//
//	strong --target gossamer|etcd-json|etcd-grpc --ports P,P,P [--pids P,P,P] --verb get|cas|lock|gap|hot
//
// Every connection has keys of its own, so that no compare-and-set meets another. One that fails or
// gets no answer goes on with the next member. `gap` writes and tells the longest time in which
// nothing was acknowledged, and that of the one connection that was worst off. `hot` has all
// connections write one key, and tells the same.
package main

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"sort"
	"strconv"
	"strings"
	"sync"
	"time"
)

// A client asks one member. A version is what the next compare-and-set of the key names.
type client interface {
	get(key string) (version string, err error)
	cas(key, version, value string) (next string, err error)
	put(key, value string) error
	close()
}

// A locker is a client of a server that has locks. Without one `lock` ends with status 3.
type locker interface {
	lock(name string) (release func() error, err error)
}

const statusLacks = 3

var (
	target      = flag.String("target", "gossamer", "gossamer, etcd-json or etcd-grpc")
	ports       = flag.String("ports", "", "of all members, on 127.0.0.1")
	pids        = flag.String("pids", "", "of all members")
	verb        = flag.String("verb", "get", "get, cas, lock, gap or hot")
	space       = flag.String("space", "strong", "gossamer: a namespace with conflict=strong")
	connections = flag.Int("connections", 64, "")
	keys        = flag.Int("keys", 100, "of each connection")
	size        = flag.Int("size", 100, "bytes of a value")
	seconds     = flag.Float64("seconds", 3, "")
	warm        = flag.Float64("warm", 1, "seconds before")
	patience    = flag.Duration("patience", 5*time.Second, "for one answer")
)

func dial(port string) (client, error) {
	switch *target {
	case "gossamer":
		return &gossamer{connection{port: port}}, nil
	case "etcd-json":
		return &etcdJSON{connection: connection{port: port}}, nil
	case "etcd-grpc":
		return dialGRPC(port)
	}
	return nil, fmt.Errorf("no target %q", *target)
}

// A worker is one connection and its keys.
type worker struct {
	number   int
	members  []string
	at       int // the member it asks
	client   client
	versions map[string]string
	value    string
	turn     int

	latencies []time.Duration
	answered  []time.Time
	failed    int
	why       error
}

func (w *worker) ask() (err error) {
	key := fmt.Sprintf("bench/%03d/%05d", w.number, w.turn%*keys)
	w.turn++
	if w.client == nil {
		if w.client, err = dial(w.members[w.at%len(w.members)]); err != nil {
			return err
		}
	}
	version, isKnown := w.versions[key]
	switch {
	case *verb == "lock":
		able, hasLocks := w.client.(locker)
		if !hasLocks {
			os.Exit(statusLacks)
		}
		release, err := able.lock(key)
		if err != nil {
			return err
		}
		return release()
	case *verb == "hot":
		return w.client.put("bench/hot", w.value)
	case *verb == "get" && isKnown:
		_, err = w.client.get(key)
		return err
	case !isKnown: // after a failure nobody knows whether the write took effect
		if version, err = w.client.get(key); err != nil {
			return err
		}
	}
	delete(w.versions, key)
	if version, err = w.client.cas(key, version, w.value); err == nil {
		w.versions[key] = version
	}
	return err
}

// fill gives every key a value.
func (w *worker) fill() {
	for len(w.versions) < *keys && *verb != "lock" && *verb != "hot" {
		if err := w.ask(); err != nil {
			fmt.Fprintln(os.Stderr, "strong:", err)
			os.Exit(1)
		}
	}
}

func (w *worker) run(begin, end time.Time) {
	for {
		before := time.Now()
		if before.After(end) {
			return
		}
		err := w.ask()
		after := time.Now()
		if err != nil {
			w.failed, w.why = w.failed+1, err
			w.client.close()
			w.client, w.at = nil, w.at+1
			if after.Sub(before) < time.Millisecond {
				time.Sleep(time.Millisecond)
			}
		} else if before.After(begin) && after.Before(end) {
			w.latencies = append(w.latencies, after.Sub(before))
			w.answered = append(w.answered, after)
		}
	}
}

func together(workers []*worker, do func(*worker)) {
	var running sync.WaitGroup
	for _, w := range workers {
		running.Add(1)
		go func(w *worker) {
			defer running.Done()
			do(w)
		}(w)
	}
	running.Wait()
}

// longest is the longest time without an entry between begin and end.
func longest(times []time.Time, begin, end time.Time) (gap time.Duration) {
	sort.Slice(times, func(i, j int) bool { return times[i].Before(times[j]) })
	last := begin
	for _, now := range append(times, end) {
		if now.Sub(last) > gap {
			gap = now.Sub(last)
		}
		last = now
	}
	return gap
}

// cpu is the user and system time of the servers, in seconds.
func cpu() (sum float64) {
	for _, pid := range strings.FieldsFunc(*pids, func(r rune) bool { return r == ',' }) {
		text, _ := os.ReadFile("/proc/" + pid + "/stat")
		_, rest, _ := strings.Cut(string(text), ") ")
		for i, field := range strings.Fields(rest) {
			if ticks, err := strconv.Atoi(field); err == nil && (i == 11 || i == 12) {
				sum += float64(ticks) / 100
			}
		}
	}
	return sum
}

func milliseconds(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }

func main() {
	flag.Parse()
	members := strings.Split(*ports, ",")
	workers := make([]*worker, *connections)
	for i := range workers {
		workers[i] = &worker{number: i, at: i, members: members, versions: map[string]string{},
			value: strings.Repeat("v", *size)}
	}
	together(workers, (*worker).fill)
	begin := time.Now().Add(time.Duration(*warm * float64(time.Second)))
	end := begin.Add(time.Duration(*seconds * float64(time.Second)))
	done := make(chan struct{})
	go func() {
		together(workers, func(w *worker) { w.run(begin, end) })
		close(done)
	}()
	time.Sleep(time.Until(begin))
	before := cpu()
	time.Sleep(time.Until(end))
	used := cpu() - before
	<-done
	report(workers, used, begin, end)
}

func report(workers []*worker, used float64, begin, end time.Time) {
	var latencies []time.Duration
	var answered []time.Time
	var why string
	failed, worst, fewest := 0, time.Duration(0), len(workers[0].answered)
	for _, w := range workers {
		latencies, answered = append(latencies, w.latencies...), append(answered, w.answered...)
		failed += w.failed
		if len(w.answered) < fewest {
			fewest = len(w.answered)
		}
		if w.why != nil {
			why = w.why.Error()
		}
		if gap := longest(w.answered, begin, end); gap > worst {
			worst = gap
		}
	}
	sort.Slice(latencies, func(i, j int) bool { return latencies[i] < latencies[j] })
	count := float64(len(latencies))
	row := map[string]any{"target": *target, "verb": *verb, "ops_s": count / *seconds,
		"failed": failed, "why": why}
	if used > 0 {
		row["ops_per_cpu_s"] = count / used
	}
	if len(latencies) > 0 {
		row["p50_ms"] = milliseconds(latencies[len(latencies)/2])
		row["p99_ms"] = milliseconds(latencies[len(latencies)*99/100])
	}
	if *verb == "hot" && count > 0 {
		row["least_share"] = float64(fewest*len(workers)) / count
	}
	if *verb == "gap" || *verb == "hot" {
		row["gap_ms"] = milliseconds(longest(answered, begin, end))
		row["worst_ms"] = milliseconds(worst)
	}
	json.NewEncoder(os.Stdout).Encode(row)
}
