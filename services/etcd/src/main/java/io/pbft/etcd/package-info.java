/** etcd's v3 data model and wire protocols on a pbft cluster. */
package io.pbft.etcd;
