/**
 * The protocol between the front end and the state machine: {@link io.pbft.etcd.codec.Command commands}, the {@link
 * io.pbft.etcd.codec.Call calls} that they carry, and their {@link io.pbft.etcd.codec.Result results}. Replicas never
 * parse protobuf. The encodings and limits in this package determine replicated results, so changing one requires a new
 * version of the service.
 */
package io.pbft.etcd.codec;
