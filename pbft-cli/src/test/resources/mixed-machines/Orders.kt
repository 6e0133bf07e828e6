package shop

import io.pbft.protocol.service.Command
import io.pbft.replica.service.TypedService
import io.pbft.replica.table.Index
import io.pbft.replica.table.Table
import java.time.DayOfWeek
import kotlin.math.tanh
import org.slf4j.LoggerFactory

@JvmRecord data class Order(val id: Long, val day: DayOfWeek, val label: String)
@JvmRecord data class Fill(val from: Long) : Command<String>
@JvmRecord data class Pay(val currency: String, val key: String, val signature: String) : Command<String>
@JvmRecord data class Count(val date: String) : Command<Int>

private val log = LoggerFactory.getLogger("shop")
private val byDate = Index.of<String, Order>("date", String::class.java) { Reports.date(it.id) }

private fun table(vararg indexes: Index<Order>): Table<Long, Order> =
    Table.of("orders", Order::class.java, Long::class.javaObjectType, { it.id }, *indexes)

open class Orders(orders: Table<Long, Order>) : TypedService("shop", orders) {
    init {
        onCommand(Fill::class.java) { fill, tx ->
            val added = (fill.from until fill.from + 800).map {
                val label = "%.2f %d".format(it / 8.0, tanh(it / 999.0).toRawBits())
                orders.put(tx, Order(it, DayOfWeek.of(1 + (it % 7).toInt()), label))
            }
            val counts = HashMap<DayOfWeek, Int>()
            added.forEach { counts.merge(it.day, 1, Int::plus) }
            "$counts ${log.isInfoEnabled} ${log.isDebugEnabled} ${Reports.describe(added.map { it.day })}"
        }
        onCommand(Pay::class.java) { pay, _ -> Reports.pay(pay.currency, pay.key, pay.signature) }
        onCommand(Count::class.java) { count, tx -> orders.rowsBy(byDate, count.date).list(tx).size }
    }
}

class Version1 : Orders(table())
class Version2 : Orders(table(byDate))
