package io.pbft.examples.shop;

import io.pbft.protocol.service.Format;
import io.pbft.protocol.service.Service;

/** The operations of the shop. */
public sealed interface Order {
    Service<Order, Integer> SHOP = Service.of(Format.json(Order.class), Format.json(Integer.class));

    record Buy(String thing, int count) implements Order {}

    record Sold(String thing) implements Order {}
}
