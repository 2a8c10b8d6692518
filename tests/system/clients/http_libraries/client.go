// Sends the requests in the arguments, and prints each status.
package main

import (
    "bytes"
    "fmt"
    "io"
    "net/http"
    "os"
    "strconv"
    "strings"
)

func main() {
    for _, text := range os.Args[1:] {
        parts := strings.Split(text, " ")
        size, _ := strconv.Atoi(parts[2])
        request, _ := http.NewRequest(parts[0], os.Getenv("KEYS")+parts[1], bytes.NewReader(make([]byte, size)))
        name, value, _ := strings.Cut(parts[3], ":")
        request.Header.Set(name, value)
        response, err := http.DefaultClient.Do(request)
        if err != nil {
            panic(err)
        }
        io.Copy(io.Discard, response.Body)
        response.Body.Close()
        fmt.Println(response.StatusCode)
    }
}
