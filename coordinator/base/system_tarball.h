// The tarball brings its own C library, so its programs are started through its own dynamic loader. Its libraries look
// for their plugins where Debian keeps them, and must be told otherwise. Environment variables would do that too, but
// would also reach the host's programs that `synod` starts.
#pragma once

#include <optional>
#include <string>

namespace synod {

struct TarballPaths {
  std::string program;  // the loader's argument; /proc/self/exe is the loader
  std::string plugins;  // a directory with those of OpenSSL and Cyrus SASL
};

// nullopt unless this process runs from an unpacked tarball (scripts/packaging/tarball).
std::optional<TarballPaths> RunningTarball();

}  // namespace synod
