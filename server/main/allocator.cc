// Configures jemalloc, the server's allocator, which looks up `malloc_conf` by name.
//
// Most memory is allocated on one thread and freed on another. For example, a request is allocated
// on a gRPC thread and freed by the WAL, apply or watch stage. With the C library's allocator this
// causes locking, long free-list walks and fragmentation: a put cost 12 to 15 percent more CPU.

// A background thread returns free pages to the kernel even while the server is idle. Otherwise the
// memory of a large range read would stay resident until the next request.
extern "C" {
const char* malloc_conf = "background_thread:true";
}
