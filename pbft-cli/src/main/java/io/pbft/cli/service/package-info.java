/** Loads the user's services from jars, and creates the project for a new one. */
package io.pbft.cli.service;
