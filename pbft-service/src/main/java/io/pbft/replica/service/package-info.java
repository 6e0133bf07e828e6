/**
 * Building blocks for services: typed state machines, and layers for multiple services, atomic bundles, timers and
 * permissions.
 */
package io.pbft.replica.service;
