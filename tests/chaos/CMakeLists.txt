# Real processes, killed and paused: release only (the servers themselves are what is measured).
file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.cc)
list(FILTER sources EXCLUDE REGEX "/(tour_test|lock_holder)\\.cc$")
synod_test_program(lock_holder SOURCES lock_holder.cc DEPS coordinator_recipes)
# Other tests of this suite, and the campaign, cause the same faults. `--long` runs these too.
set(repeated_kills Chaos.KilledFollower*:Chaos.TwoOfFiveKilled*:Chaos.RollingRestart*:Watching.AllKilledAtOnce*)
synod_test(chaos_test SOURCES ${sources} DEPS test_support real_cluster coordinator_recipes coordinator_client TIMEOUT 900 SERVERS COST 200
  ENSEMBLE_ONLY PROGRAMS synod-coordinator synod lock_holder wall_clock peer_routes SHARE GTEST_FILTER=-${repeated_kills})

# A campaign of all workloads and faults at once: scripts/chaos.sh. A short one, in which every kind of fault comes, is a test.
# It is the secure one, because the other suites here use plaintext.
file(GLOB campaign CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/campaign/*.cc)
list(FILTER campaign EXCLUDE REGEX "/(main|[a-z_]*_test)\\.cc$")
synod_test_library(chaos_campaign SOURCES ${campaign} workload.cc change_workload.cc
  DEPS test_support real_cluster coordinator_recipes coordinator_client coordinator_process broker_tools_cli broker_cluster)
synod_test(campaign_test SOURCES campaign/judges_test.cc campaign/faults_test.cc DEPS chaos_campaign LABELS always)
synod_test_program(synod-chaos SOURCES campaign/main.cc DEPS chaos_campaign)
add_dependencies(synod-chaos synod-coordinator synod-broker synod slow_sync)
synod_script_test(chaos_campaign COMMAND ${PROJECT_SOURCE_DIR}/tests/support/own_mounts.sh $<TARGET_FILE:synod-chaos> --minutes 0.5
  --brokers --secure --faults all SERIAL LABELS disk PROGRAMS synod-chaos synod-coordinator synod-broker synod wall_clock peer_routes slow_sync)

# Ordinary operations and real trouble on two sites: scripts/chaos.sh --operations. CI has time for the first few of a seed.
# Its twelve servers need more than one processor. If other suites starve them, brokers lose their sessions, and the alarms are true.
synod_script_test(chaos_operating COMMAND operating/campaign_test.py SERIAL LABELS full TIMEOUT 7200
  PROGRAMS synod-coordinator synod-broker synod INPUTS scripts/packaging/monitoring tests/interop/kafka/kafka_streams
  SHARE SYNOD_SEED=941 SYNOD_OPERATIONS=1 SYNOD_TROUBLES=1)

synod_test(tour_test SOURCES tour_test.cc LABELS always SERVERS ${one_loop} PROGRAMS synod-coordinator synod-broker synod
  INPUTS scripts/tour.sh scripts/cluster.sh docs/tutorial.md README.md)
synod_script_test(anomaly_checker_test COMMAND anomalies/checker_test.py)
