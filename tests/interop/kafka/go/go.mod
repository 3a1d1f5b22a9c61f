module synod/interop

go 1.26.8

require (
	github.com/IBM/sarama v1.62.0
	github.com/twmb/franz-go v1.22.4
	github.com/twmb/franz-go/pkg/kadm v1.20.1
)
