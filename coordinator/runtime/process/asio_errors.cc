// Asio is compiled without exceptions (ASIO_NO_EXCEPTIONS), and then leaves this function to the application. The
// project calls the overloads that return error codes, so only a fatal error, such as a failed epoll_create, gets here.
#include <asio/detail/throw_exception.hpp>
#include <asio/execution/bad_executor.hpp>
#include <asio/execution_context.hpp>
#include <asio/ip/bad_address_cast.hpp>
#include <new>
#include <stdexcept>
#include <system_error>

#include "coordinator/base/check.h"

namespace asio::detail {

template <typename Exception>
void throw_exception(const Exception& e) {  // NOLINT(readability-identifier-naming): Asio chooses the name
  synod::internal::CheckFailed(__FILE__, __LINE__, "Asio has no fatal error:", e.what());
}

template void throw_exception(const execution::bad_executor&);
template void throw_exception(const invalid_service_owner&);
template void throw_exception(const ip::bad_address_cast&);
template void throw_exception(const service_already_exists&);
template void throw_exception(const std::bad_alloc&);
template void throw_exception(const std::length_error&);
template void throw_exception(const std::out_of_range&);
template void throw_exception(const std::system_error&);

}  // namespace asio::detail
