/**
 * Serves gRPC and etcd's JSON gateway on one port with Netty. The entry point is {@link
 * io.pbft.etcd.server.EtcdServer}. A connection that starts with the HTTP/2 preface carries gRPC, and any other
 * connection carries HTTP/1.1.
 *
 * <p>The server uses no gRPC library, because grpc-java cannot serve HTTP/1.1 on the same port. Armeria can, but it is
 * large, and also brings grpc-java and native libraries. The part of gRPC that remains above Netty's HTTP/2 is a five-byte
 * prefix, status trailers and deadlines. There is no generated protobuf code either, because compiling it would slow down
 * the launcher's first build.
 */
package io.pbft.etcd.server;
