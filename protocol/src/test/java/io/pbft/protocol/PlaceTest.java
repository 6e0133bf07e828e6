package io.pbft.protocol;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import org.junit.jupiter.api.Test;

class PlaceTest {
    @Test
    void placesSortInEventOrder() {
        assertThat(Place.START).isLessThan(new Place(1, 0)).isEqualByComparingTo(Place.endOf(0));
        assertThat(new Place(1, 0)).isLessThan(new Place(1, 1));
        assertThat(new Place(1, 1)).isLessThan(Place.endOf(1));
        assertThat(Place.endOf(1)).isLessThan(new Place(2, 0));
        assertThat(Place.NOW).isGreaterThan(Place.endOf(1_000_000));
    }

    @Test
    void textFormRoundTrips() {
        for (Place place : new Place[] {Place.START, Place.NOW, new Place(17, 3), Place.endOf(17)}) {
            assertThat(Place.parse(place.toString())).isEqualTo(place);
        }
        assertThat(Place.parse("17.3")).isEqualTo(new Place(17, 3));
        assertThat(Place.parse("17")).isEqualTo(Place.endOf(17));
    }

    @Test
    void invalidTextIsRejected() {
        for (String text : new String[] {"", "x", "-1", "1.", "1.2.3", "99999999999999999999", "1.9999999999", "1 "}) {
            assertThatThrownBy(() -> Place.parse(text)).as(text).isInstanceOf(IllegalArgumentException.class);
        }
    }
}
