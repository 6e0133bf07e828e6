/**
 * Serves gRPC and etcd's JSON gateway on one port with Netty. The entry point is {@link
 * io.pbft.etcd.server.EtcdServer}. A connection that starts with the HTTP/2 preface carries gRPC, and any other
 * connection carries HTTP/1.1.
 */
package io.pbft.etcd.server;
