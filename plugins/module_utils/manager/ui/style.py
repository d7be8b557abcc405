# SPDX-License-Identifier: BSD-2-Clause
"""The CSS, status icons and auto-refresh script of the manager's page. Pure.

The CSS extends ``html_style.BASE_STYLE``. Each state has a shape and a label as well as a colour.
"""

from __future__ import annotations

from ...pages.html_frame import Frame

STYLE = """
main{max-width:1320px}
h1{font-size:1.9rem;margin:.9rem 0 .7rem}
h2{font-size:1.05rem;margin:2rem 0 .7rem}
h3{font-size:.95rem;margin:1.1rem 0 .4rem;display:flex;align-items:center;gap:.45rem}
h4{font-size:.78rem;margin:.1rem 0 .15rem;font-weight:600;color:var(--soft)}
.empty{color:var(--soft);padding:.6rem 0}
time{white-space:nowrap}.since{display:block}
nav+header{margin-bottom:1rem}
nav{font-size:.9rem;margin-bottom:.6rem}
.sign.person,.totals .person b,.card.person>header b{color:var(--bad)}
.sign.acting,.card.acting>header b{color:var(--info)}
.sign.notice,.card.notice>header b{color:var(--notice)}
.sign.quiet,.card.quiet>header b{color:var(--quiet)}
.sign.well,.card.well>header b{color:var(--well)}
#silent{position:sticky;top:0;z-index:2;margin:0;max-width:none;padding:.7rem 1.6rem;background:var(--bad);
color:var(--card);font-weight:600}
#silent[hidden]{display:none}
.totals{list-style:none;display:flex;flex-wrap:wrap;gap:.5rem;margin:0;padding:0}
.totals li{display:flex;align-items:center;gap:.4rem;background:var(--card);border:1px solid var(--line);
border-radius:999px;padding:.28rem .85rem;font-size:.9rem}
.totals li b{font-weight:650}.totals li.nil{color:var(--faint)}.totals li.nil .sign{color:var(--faint)}
.totals li.nil b{color:var(--faint)}
.note{display:flex;gap:.6rem;align-items:center;margin:.9rem 0 0;padding:.6rem .9rem;border-radius:8px;max-width:none;
background:var(--bad-wash);border:1px solid var(--bad)}
.note.quiet{background:var(--quiet-wash);border-color:var(--quiet)}
form{margin:1.3rem 0 0;font-size:.9rem;color:var(--soft)}
input,button{font:inherit;color:var(--ink);background:var(--card);border:1px solid var(--line);border-radius:6px;
padding:.3rem .6rem}
button{cursor:pointer}
.cards{display:grid;grid-template-columns:repeat(auto-fill,minmax(min(100%,580px),1fr));gap:1rem}
.card.person{border-left-color:var(--bad)}.card.acting{border-left-color:var(--info)}
.card.well{border-left-color:var(--well)}
.card>header{display:grid;grid-template-columns:minmax(0,1fr) auto;align-items:center;gap:.1rem .9rem}
.card>header h3{margin:0;font-size:1.1rem;overflow-wrap:anywhere;align-items:center}
.card>header h3 a{text-decoration:none}.card>header h3 a:hover{text-decoration:underline}
.card>header p{margin:0;font-size:.9rem;grid-column:1/-1}
.card>header dl{display:flex;gap:.9rem;margin:0;font-size:.84rem}
.card>header dl div{display:flex;gap:.3rem}.card>header dt{color:var(--soft)}.card>header dd{margin:0;font-weight:600}
.reasons{margin:.6rem 0 0;padding:.6rem .9rem;border-radius:6px;background:var(--paper);display:grid;gap:.5rem}
.card.person .reasons{background:var(--bad-wash)}.card.acting .reasons{background:var(--info-wash)}
.card.notice .reasons{background:var(--notice-wash)}.card.quiet .reasons{background:var(--quiet-wash)}
.reasons ul,details ul{margin:0;padding-left:1.05rem}.reasons li{overflow-wrap:anywhere}
.reasons ul.plain{list-style:none;padding:0}.reasons p{margin:0}
.reasons li::marker{color:var(--faint)}
.topology{display:grid;max-width:760px;grid-template-columns:minmax(9rem,1fr) minmax(0,2fr);align-items:center;
margin:.9rem 0 0}
.topology>p{padding-left:1.2rem}
.node{border:1px solid var(--line);border-radius:6px;padding:.42rem .7rem;min-width:0;background:var(--card)}
.node b{display:flex;align-items:center;gap:.4rem;font-weight:600;overflow-wrap:anywhere}
.node small{display:block;line-height:1.35;overflow-wrap:anywhere}
.node.primary{border:2px solid var(--ink)}.node.gone{border-style:dashed;border-color:var(--bad)}
.node.primary small:first-of-type span{color:var(--ink);font-weight:600}
.node .message{color:var(--bad)}
.replicas{list-style:none;margin:0;padding:0;display:grid;gap:.45rem;position:relative}
.replicas li{display:grid;grid-template-columns:6.6rem minmax(0,1fr);align-items:center;position:relative}
.replicas li::before{content:"";position:absolute;left:.9rem;top:-.3rem;bottom:-.3rem;
border-left:2px solid var(--faint)}
.replicas li:first-child::before{top:50%}.replicas li:last-child::before{bottom:50%}
.replicas li:only-child::before{display:none}
.replicas::before{content:"";position:absolute;left:0;top:calc(50% - 1px);width:.9rem;border-top:2px solid var(--faint)}
.wire{position:relative;align-self:stretch;display:flex;align-items:center;justify-content:center;padding-left:.9rem}
.wire i{position:absolute;left:.9rem;right:0;top:calc(50% - 1px);border-top:2px solid var(--faint)}
.wire small{position:relative;background:var(--card);margin:0 .3rem;padding:0 .2rem;font-size:.74rem;
line-height:1.15;text-align:center}
.wire.on i{border-top-color:var(--well)}
.wire.trying i{border-top-style:dashed;border-top-color:var(--notice)}.wire.trying small{color:var(--notice)}
.wire.off i,.wire.astray i,.wire.stuck i{border-top-style:dotted;border-top-color:var(--bad)}
.wire.off small,.wire.astray small,.wire.stuck small{color:var(--bad);font-weight:600}
.wire.none i{border-top-style:dotted}
.kept{margin:.9rem 0 0;padding:.7rem 0 0;border-top:1px solid var(--line)}
.kept p{margin:.1rem 0 .3rem;max-width:none}.kept p b{font-weight:600}
.kept dl{display:flex;flex-wrap:wrap;gap:.1rem 1.2rem;margin:.4rem 0 0;font-size:.84rem}
.kept dl div{display:flex;gap:.35rem}.kept dt{color:var(--soft)}.kept dd{margin:0;font-weight:600}
svg.time{display:block;overflow:visible}svg.pin{overflow:visible}
svg.time text{font-size:11px;fill:var(--soft)}
rect.nothing{fill:var(--paper);stroke:var(--line)}rect.covered{fill:var(--well)}
rect.gap{fill:var(--bad-wash);stroke:var(--bad);stroke-width:1.5;stroke-dasharray:3 2}
rect.promise{fill:var(--ink)}rect.day{fill:var(--faint)}
path.stem{stroke:var(--soft);stroke-width:1.2}circle.full{fill:var(--card);stroke:var(--ink);stroke-width:1.4}
circle.proven{fill:var(--ink)}path.tick{fill:none;stroke:var(--card);stroke-width:1.6}
path.broken{stroke:var(--bad);stroke-width:2}
.legend{list-style:none;display:flex;flex-wrap:wrap;gap:.1rem 1rem;margin:.3rem 0 0;padding:0;font-size:.78rem;
color:var(--soft)}.legend li{display:flex;align-items:center;gap:.35rem}
.last{font-size:.84rem;margin:.7rem 0 0}
.tiles{list-style:none;margin:0;padding:0;display:grid;grid-template-columns:repeat(auto-fill,minmax(138px,1fr));
gap:.35rem}
.tiles a{display:grid;grid-template-columns:auto minmax(0,1fr);gap:0 .4rem;align-items:center;text-decoration:none;
background:var(--card);border:1px solid var(--line);border-radius:6px;padding:.3rem .55rem}
.tiles a:hover{border-color:var(--soft)}
.tiles b{font-weight:550;font-size:.88rem;overflow:hidden;text-overflow:ellipsis;white-space:nowrap}
.tiles small{grid-column:2;display:flex;justify-content:space-between;gap:.5rem;font-size:.74rem;line-height:1.3}
.tiles small span:first-child{overflow:hidden;text-overflow:ellipsis;white-space:nowrap}
.tiles li.person a{border-color:var(--bad);background:var(--bad-wash)}
.tiles li.acting a{border-color:var(--info);background:var(--info-wash)}
.tiles li.notice a{background:var(--notice-wash)}.tiles li.quiet a{background:var(--quiet-wash)}
.tiles li.person,.tiles li.acting,.tiles li.notice,.tiles li.quiet{grid-column:span 2}
.explained{background:var(--card);border:1px solid var(--line);border-radius:8px;padding:.2rem 1.1rem .9rem;
margin-top:1rem}
.explained h2{margin-top:.9rem}.explained ol,.explained ul{margin:.2rem 0;padding-left:1.3rem}
td small{display:block;line-height:1.35}
td.move{white-space:nowrap}td.outcome{min-width:15rem;max-width:30rem}td.outcome>.sign{margin-right:.4rem}td.outcome>b{font-weight:600}
details summary{font-size:.8rem}
details h4{margin-top:.5rem}details p{overflow-wrap:anywhere}
svg.phases{display:block;width:160px;height:10px;margin:.3rem 0 .15rem}
.p0{fill:var(--bar-strong)}.p1{fill:var(--bar)}
@media (max-width:700px){.topology{grid-template-columns:1fr;gap:.45rem}
.replicas::before{display:none}.replicas li:first-child::before{top:-.45rem}
.history thead{display:none}.history,.history tbody{display:block}
.history tr{display:grid;grid-template-columns:1fr 1fr;gap:.4rem .8rem;padding:.8rem 0}
.history tr+tr{border-top:1px solid var(--line)}
.history td{border:0;padding:0;min-width:0;text-align:left;white-space:normal;overflow-wrap:anywhere}
.history td:not([data-label]),.history td:last-child{grid-column:1/-1}.history svg.phases{max-width:100%}
.history td[data-label]::before{content:attr(data-label);display:block;color:var(--soft);font-size:.78rem}}
@media print{form,nav{display:none}}
"""

# One shape for each state, so that no state depends on colour alone.
ICONS = {
    "person": '<path d="M5.3 1.5h5.4l3.8 3.8v5.4l-3.8 3.8H5.3l-3.8-3.8V5.3zM5.7 5.7l4.6 4.6M10.3 5.7l-4.6 4.6"/>',
    "acting": '<circle cx="8" cy="8" r="6.5"/><path d="M6.3 4.9v6.2L11.4 8z"/>',
    "notice": '<path d="M8 1.8L15 14H1z"/><path d="M8 6.2v3.6M8 11.8v.2"/>',
    "quiet": '<circle cx="8" cy="8" r="6.5"/><path d="M6.2 5.4v5.2M9.8 5.4v5.2"/>',
    "well": '<circle cx="8" cy="8" r="6.5"/><path d="M5 8.3l2.1 2.1L11.2 6"/>',
}

SCRIPT = """
(function(){
var every=5000,last=Date.now(),busy=false,failed=false,silent=document.getElementById("silent");
function reading(){var at=document.activeElement;
return (at&&at.id==="find"&&at.value!==at.defaultValue)||String(window.getSelection())!==""}
function warnStale(){var old=Math.round((Date.now()-last)/1000);silent.hidden=old<15;
silent.textContent="This page is "+old+" s old: "+(failed?"the manager is unreachable."
:"refresh is paused while you select or type text.")}
function put(html){
var fresh=new DOMParser().parseFromString(html,"text/html"),page=fresh.getElementById("page"),was={};
if(!page)throw new Error("not the page");
document.querySelectorAll("details[data-key]").forEach(function(d){was[d.dataset.key]=d.open});
page.querySelectorAll("details[data-key]").forEach(function(d){if(d.dataset.key in was)d.open=was[d.dataset.key]});
document.getElementById("page").replaceWith(page);document.title=fresh.title;last=Date.now();failed=false}
function renew(){
if(busy||document.hidden)return;
if(reading()){warnStale();return}
busy=true;
fetch(location.href,{cache:"no-store",signal:AbortSignal.timeout(every)})
.then(function(answer){return answer.text()}).then(put)
.catch(function(){failed=true}).finally(function(){busy=false;warnStale()})}
setInterval(renew,every);
document.addEventListener("visibilitychange",renew);
})();
"""

FRAME = Frame(STYLE, ICONS, SCRIPT, served=True)
