/** Loads the user's services from jars. */
package io.pbft.cli.service;
