package io.pbft.cli.service;

/** A jar that names this class as its provider passes the check of its links, but does not start. */
public final class NoProvider {}
