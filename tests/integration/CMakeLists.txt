# The parts as they are put together, in one process: thousands of starts of a server. Sanitized, each costs so much more that fewer must do.
file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.cc)
set(environment SHARE SYNOD_FLIPS=24)
if(SYNOD_SANITIZER)
  set(environment ENVIRONMENT SYNOD_FLIPS=20 SHARE SYNOD_FLIPS=4)
endif()
synod_test(integration_test SOURCES ${sources} DEPS coordinator_server LABELS asan TIMEOUT 600 COST 50 ${environment})
