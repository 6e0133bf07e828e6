/** JMH microbenchmarks of individual components. */
package io.pbft.benchmarks.micro;
