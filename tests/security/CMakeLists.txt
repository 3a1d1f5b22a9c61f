# TLS, authentication and authorization, with real processes and real clients. Each NAME_test.py is a suite.
# peer_tls and tls_stores cover A6 and A7.
file(GLOB scripts CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} *_test.py)
foreach(script ${scripts})
  string(REGEX REPLACE "_test\\.py$" "" name ${script})
  synod_script_test(security_${name} COMMAND ${script} SERVERS LABELS full COST 30)
endforeach()
# check_config_test.py covers A2, secure_port_test.py A5, and secrets_test.py A18.
