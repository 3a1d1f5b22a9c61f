# More load than real servers can take: thousands of sessions, retry storms, no memory, no disk. Each part is for scripts/run_tests.py.
synod_test_library(overload_clients SOURCES clients.cc crowd.cc flood.cc ../bench/measure.cc ../bench/zookeeper/session.cc
  ../bench/zookeeper/tls_filter.cc DEPS coordinator_process OpenSSL::SSL OPTIMIZED)
synod_test_program(overload_load SOURCES main.cc DEPS overload_clients)
set(options ENSEMBLE_ONLY LABELS full disk PROGRAMS overload_load synod-coordinator synod INPUTS scripts/cluster.sh)
synod_script_test(overload_processor COMMAND overload_test.py $<TARGET_FILE:overload_load> --part processor SERIAL ${options}
  SHARE SYNOD_FLOOD_SECONDS=20 ${one_loop})
synod_script_test(overload_space COMMAND overload_test.py $<TARGET_FILE:overload_load> --part space SERVERS COST 40 ${options})
