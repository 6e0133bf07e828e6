/**
 * The requests, responses and errors of etcd's v3 API as plain records, and {@link io.pbft.etcd.api.Etcd}, the
 * asynchronous interface that serves them.
 *
 * <p>The components of a record follow the fields of etcd's message with the same name, in the order of their field
 * numbers. The constants of an enum are declared in the order of their numbers, starting at zero.
 */
package io.pbft.etcd.api;
