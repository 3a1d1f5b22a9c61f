// Options for jemalloc, which both servers link unless they are built with a sanitizer. It finds this variable by its
// name, and the environment variable MALLOC_CONF overrides it.
//
// A background thread returns freed memory to the kernel within seconds, also when the server has become idle, and
// keeps that work off the event loop. With an arena for each thread, many heaps would hold freed memory at once.
extern "C" {
const char* malloc_conf = "background_thread:true,max_background_threads:1,dirty_decay_ms:3000,narenas:2";
}
