// The clients of compare.py. They are cheap, because they share the processors with the servers.
//
//  load writes PORT       prints the writes per second of 64 clients
//  load wake PORT OTHER   prints the milliseconds from a failed check at OTHER to the last of 1,000 blocking queries at PORT
package main

import (
    "bufio"
    "fmt"
    "io"
    "log"
    "net"
    "net/http"
    "os"
    "strings"
    "sync"
    "sync/atomic"
    "time"
)

type client struct {
    net.Conn
    reader *bufio.Reader
}

func must[T any](value T, err error) T {
    if err != nil {
        log.Fatal(err)
    }
    return value
}

func connect(port string) client {
    connection := must(net.Dial("tcp", "127.0.0.1:"+port))
    return client{connection, bufio.NewReader(connection)}
}

// send returns the body and the index of the answer.
func (c client) send(method, path, body string) (string, string) {
    must(fmt.Fprintf(c, "%s /v1/%s HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\n\r\n%s", method, path, len(body), body))
    response := must(http.ReadResponse(c.reader, nil))
    text := strings.TrimSpace(string(must(io.ReadAll(response.Body))))
    if response.StatusCode != http.StatusOK {
        log.Fatal(response.Status, text)
    }
    return text, response.Header.Get("X-Consul-Index")
}

func start(count int, port string, work func(client)) *sync.WaitGroup {
    var all sync.WaitGroup
    all.Add(count)
    for i := 0; i < count; i++ {
        go func(c client) { work(c); all.Done() }(connect(port))
    }
    return &all
}

// writes sets 10,000 keys in turn, each time to a new value of 100 bytes.
func writes(port string) float64 {
    var count atomic.Int64
    begin := time.Now()
    start(64, port, func(c client) {
        for time.Since(begin) < 4*time.Second {
            if text, _ := c.send("PUT", fmt.Sprint("kv/load/", count.Add(1)%10_000), fmt.Sprintf("%0100d", time.Now().UnixNano())); text != "true" {
                log.Fatal(text)
            }
        }
    }).Wait()
    return float64(count.Load()) / time.Since(begin).Seconds()
}

func wake(port, other string) float64 {
    const query = "health/service/web?passing"
    owner := connect(other)
    owner.send("PUT", "agent/service/register", `{"Name": "web", "Check": {"TTL": "1h"}}`)
    owner.send("PUT", "agent/check/pass/service:web", "")
    time.Sleep(time.Second)
    text, known := connect(port).send("GET", query, "")
    if text == "[]" {
        log.Fatal("the service does not pass")
    }
    waiting := start(1_000, port, func(c client) {
        for text, index := "", known; text != "[]"; {
            text, index = c.send("GET", query+"&index="+index, "")
        }
    })
    time.Sleep(2 * time.Second)
    begin := time.Now()
    owner.send("PUT", "agent/check/fail/service:web", "")
    waiting.Wait()
    return time.Since(begin).Seconds() * 1_000
}

func main() {
    if os.Args[1] == "writes" {
        fmt.Println(writes(os.Args[2]))
    } else {
        fmt.Println(wake(os.Args[2], os.Args[3]))
    }
}
